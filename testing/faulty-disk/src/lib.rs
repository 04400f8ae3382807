//! A faulty disk for tests, mounted as a file system, for real processes: it loses unsynced data
//! when the power fails, fails a sync, is full, and kills the process at a given operation.
//!
//! After a power failure it has a state that ext4 and XFS may leave. Of each file the changes since
//! its last sync are in order: a prefix of them survives, and the first lost one is torn at any
//! byte. Names have one order, as in a journal, and a sync of any directory makes all of them
//! durable; a sync of a file does not make its name durable, so that a missing sync of the
//! directory shows. A failed sync leaves its changes readable and never durable, as Linux does.
//!
//! Both are realistic. ext4 and XFS write pages back at any time, and any part of a write; a
//! process may rely only on what it synced. Their journals commit names in the order in which they
//! were changed, and a rename in one step; that they often commit the name of a synced file too is
//! not guaranteed. They are harsher than this in one thing: of unsynced pages a later one may
//! survive without an earlier one.
//! Promise: what a sync has made durable survives any power failure. Invariant: everything is kept
//! in the memory of the test; the process that uses the disk does not know about it.
#![forbid(unsafe_code)]

mod attributes;
mod content;
mod faults;
mod files;
mod fuse;
mod mount;
mod names;
mod operations;

use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::{Condvar, Mutex, MutexGuard};

use self::faults::Faults;
pub use self::faults::{Operation, Point, When};
pub use self::files::Lost;
use self::files::{Files, FsError, Number};
pub use self::mount::Mounted;

/// A disk. Cheap to clone: all clones are the same one.
#[derive(Debug, Clone)]
pub struct Disk(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    state: Mutex<State>,
    /// Notified at a power failure, which ends all waits for a sync.
    went: Condvar,
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    /// Syncs a file, with the configured delay.
    fn sync(&self, handle: u64, number: Number) -> Result<(), FsError> {
        let mut state = self.lock();
        if let Some(takes) = state.faults.sync_takes() {
            let ends = Instant::now() + takes;
            while state.must_be_open(handle).is_ok()
                && !self.went.wait_until(&mut state, ends).timed_out()
            {}
        }
        state.must_be_open(handle)?;
        state.sync(number)
    }
}

#[derive(Debug)]
struct State {
    files: Files,
    faults: Faults,
    /// Number of power failures.
    cuts: u64,
}

impl Disk {
    /// An empty disk of this many bytes.
    #[must_use]
    pub fn new(room_bytes: u64) -> Self {
        let state = State { files: Files::new(), faults: Faults::new(room_bytes), cuts: 0 };
        Self(Arc::new(Shared { state: Mutex::new(state), went: Condvar::new() }))
    }

    /// Mounts it on a directory. That needs root, but no FUSE program or library.
    ///
    /// # Errors
    /// If the system refuses the mount.
    pub fn mount(&self, at: &Path) -> io::Result<Mounted> {
        Mounted::new(self.clone(), at)
    }

    /// Cuts the power. `kept` decides how much unsynced data survives: it gets a count, of changes
    /// or of bytes, and returns how many of them are kept. Until [`Disk::power_on`] nothing can be
    /// read or written, and files that were open before fail for ever: the test must end the
    /// process that has them open. `kept` must not use the disk.
    pub fn cut_power(&self, kept: &mut dyn FnMut(usize) -> usize) -> Lost {
        let State { files, faults, cuts } = &mut *self.0.lock();
        faults.is_off = true;
        *cuts += 1;
        self.0.went.notify_all();
        files.cut(kept)
    }

    /// Restores the power.
    pub fn power_on(&self) {
        self.0.lock().faults.is_off = false;
    }

    /// From now on each sync of a file takes a random time from this range, and makes its data
    /// durable at the end. Other operations continue meanwhile.
    pub fn syncs_take(&self, times: Range<Duration>) {
        self.0.lock().faults.syncs_take = Some(times);
    }

    /// The next `count` syncs of files at these paths, relative to the mount, fail. Their data
    /// stays readable until the next power failure, and no later sync makes it durable.
    pub fn fail_syncs(&self, count: u32, path: fn(&str) -> bool) {
        self.0.lock().faults.fail_syncs(count, path);
    }

    /// How many syncs have failed.
    #[must_use]
    pub fn failed_syncs(&self) -> u64 {
        self.0.lock().faults.syncs_failed
    }

    /// From now on every operation that needs space fails, except for half of the first such write:
    /// the one that filled the disk.
    pub fn fill(&self) {
        self.0.lock().faults.fill(true);
    }

    /// Ends [`Disk::fill`].
    pub fn make_room(&self) {
        self.0.lock().faults.fill(false);
    }

    /// Number of operations refused for lack of space.
    #[must_use]
    pub fn refused_for_room(&self) -> u64 {
        self.0.lock().faults.refused_for_room
    }

    /// Kills a process with SIGKILL at a crash point, whichever process calls; replaces an earlier
    /// point. The operation is answered only after that, so that the calling thread does nothing
    /// more.
    pub fn kill_at(&self, process: u32, point: Point) {
        self.0.lock().faults.kill_at(process, point);
    }

    /// Whether the process of [`Disk::kill_at`] was killed there.
    #[must_use]
    pub fn point_hit(&self) -> bool {
        self.0.lock().faults.is_hit
    }

    /// Number of operations of a kind that were requested while the power was on.
    #[must_use]
    pub fn operations(&self, operation: Operation) -> u64 {
        self.0.lock().faults.counted(operation)
    }

    /// Bit rot: flips one bit of a file, counted from its beginning, durable or not. Processes that
    /// open the file after that see it.
    ///
    /// # Errors
    /// If there is no such file, relative to the mount, or it is too short.
    pub fn flip_bit(&self, path: &str, bit: u64) -> io::Result<()> {
        let files = &mut self.0.lock().files;
        let flipped = files.find(path).and_then(|number| files.flip(number, bit));
        let refused = |trouble| io::Error::from_raw_os_error(fuse::errno(trouble).code());
        if flipped.map_err(refused)? {
            return Ok(());
        }
        Err(io::Error::new(io::ErrorKind::InvalidInput, format!("{path} has no bit {bit}")))
    }
}
