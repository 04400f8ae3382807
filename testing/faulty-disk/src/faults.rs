//! Planned faults of a disk, and counters of those that happened.
//!
//! Invariant: a crash point is reached once, and then disarmed.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use crate::files::FsError;

/// An operation on a disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    /// A file or a directory is created.
    Create,
    /// Bytes are written to a file, or its length is set.
    Write,
    /// A file is synced.
    Sync,
    /// A directory is synced.
    SyncDirectory,
    /// A file is renamed; the path is the new one.
    Rename,
    /// A hard link is created; the path is the new one.
    Link,
    /// A name is removed.
    Remove,
}

const OPERATIONS: usize = Operation::Remove as usize + 1;

/// Before an operation or after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    /// The operation is not done.
    Before,
    /// The operation is done. A failed one does not count.
    After,
}

/// A crash point: where a process is killed.
#[derive(Clone)]
pub struct Point {
    operation: Operation,
    path: Arc<dyn Fn(&str) -> bool + Send + Sync>,
    when: When,
    skip: u32,
}

impl Point {
    /// Before the first operation of a kind on a matching path, relative to the mount. A file with
    /// several names has several paths, of which one is enough. `path` must not use the disk.
    #[must_use]
    pub fn new(operation: Operation, path: impl Fn(&str) -> bool + Send + Sync + 'static) -> Self {
        Self { operation, path: Arc::new(path), when: When::Before, skip: 0 }
    }

    /// Before it or after it.
    #[must_use]
    pub fn when(self, when: When) -> Self {
        Self { when, ..self }
    }

    /// Skips the first matches.
    #[must_use]
    pub fn skip(self, skip: u32) -> Self {
        Self { skip, ..self }
    }
}

impl fmt::Debug for Point {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { operation, when, skip, .. } = self;
        write!(to, "{when:?} {operation:?} number {skip} of some path")
    }
}

#[derive(Debug)]
pub(crate) struct Faults {
    pub(crate) room_bytes: u64,
    pub(crate) is_off: bool,
    is_full: bool,
    /// The disk was just filled: half of the next write that needs space is still written.
    is_torn_next: bool,
    pub(crate) refused_for_room: u64,
    pub(crate) syncs_take: Option<Range<Duration>>,
    syncs_to_fail: (u32, fn(&str) -> bool),
    pub(crate) syncs_failed: u64,
    armed: Option<(u32, Point)>,
    pub(crate) is_hit: bool,
    counts: [u64; OPERATIONS],
}

impl Faults {
    pub(crate) fn new(room_bytes: u64) -> Self {
        Self {
            room_bytes,
            is_off: false,
            is_full: false,
            is_torn_next: false,
            refused_for_room: 0,
            syncs_take: None,
            syncs_to_fail: (0, |_| true),
            syncs_failed: 0,
            armed: None,
            is_hit: false,
            counts: [0; OPERATIONS],
        }
    }

    pub(crate) fn must_be_on(&self) -> Result<(), FsError> {
        if self.is_off { Err(FsError::Failed) } else { Ok(()) }
    }

    pub(crate) fn fill(&mut self, is_full: bool) {
        (self.is_full, self.is_torn_next) = (is_full, is_full);
    }

    pub(crate) fn kill_at(&mut self, process: u32, point: Point) {
        self.armed = Some((process, point));
        self.is_hit = false;
    }

    pub(crate) fn count(&mut self, operation: Operation) {
        self.counts[operation as usize] += 1;
    }

    pub(crate) fn counted(&self, operation: Operation) -> u64 {
        self.counts[operation as usize]
    }

    /// Whether there is a crash point at an operation on these paths.
    pub(crate) fn is_point(
        &self,
        operation: Operation,
        paths: impl FnOnce() -> Vec<String>,
    ) -> bool {
        self.armed.as_ref().is_some_and(|(_, point)| {
            point.operation == operation && paths().iter().any(|path| (point.path)(path))
        })
    }

    /// Called before and after an operation at the crash point. Returns whether the process was
    /// killed.
    pub(crate) fn comes(&mut self, when: When) -> bool {
        let Some((process, mut point)) = self.armed.take() else { return false };
        if point.when != when || point.skip > 0 {
            point.skip -= u32::from(point.when == when);
            self.armed = Some((process, point));
            return false;
        }
        let process = i32::try_from(process).ok().and_then(Pid::from_raw);
        // A process that has already ended did not reach the point.
        self.is_hit = process.is_some_and(|process| kill_process(process, Signal::KILL).is_ok());
        self.is_hit
    }

    /// The duration of the next sync, if it is delayed.
    pub(crate) fn sync_takes(&self) -> Option<Duration> {
        let times = self.syncs_take.clone().filter(|times| !times.is_empty())?;
        Some(rand::random_range(times))
    }

    pub(crate) fn fail_syncs(&mut self, count: u32, path: fn(&str) -> bool) {
        self.syncs_to_fail = (count, path);
    }

    /// Called before a sync of a file with these paths.
    pub(crate) fn syncs(&mut self, paths: &[String]) -> Result<(), FsError> {
        let (left, path) = self.syncs_to_fail;
        let Some(less) = left.checked_sub(1) else { return Ok(()) };
        if !paths.iter().any(|one| path(one)) {
            return Ok(());
        }
        self.syncs_to_fail = (less, path);
        self.syncs_failed += 1;
        Err(FsError::Failed)
    }

    /// Free bytes, with this many in use.
    pub(crate) fn free(&self, used: u64) -> u64 {
        if self.is_full { 0 } else { self.room_bytes.saturating_sub(used) }
    }

    /// Requires this much space, even if only for a name, with this much in use.
    pub(crate) fn needs(&mut self, more: u64, used: u64) -> Result<(), FsError> {
        if self.is_full || more > self.free(used) {
            self.refused_for_room += 1;
            return Err(FsError::NoRoom);
        }
        Ok(())
    }

    /// How many of these bytes are written, of which the last `more` need new space.
    pub(crate) fn fitting(&mut self, bytes: u64, more: u64, used: u64) -> Result<u64, FsError> {
        let free = self.free(used);
        if more <= free {
            return Ok(bytes);
        }
        let fitting = if self.is_torn_next {
            self.is_torn_next = false;
            bytes / 2
        } else {
            bytes.saturating_sub(more - free)
        };
        if fitting > 0 {
            return Ok(fitting);
        }
        self.refused_for_room += 1;
        Err(FsError::NoRoom)
    }
}
