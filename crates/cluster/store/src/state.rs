//! The state that the log produces: rows, and in the same write the index up to which it is
//! applied.
//!
//! Promise: after a crash the state is exactly that of one applied entry, never a mixture.
//! Invariant: the state has no write-ahead log. The Raft log is its log: entries may be purged
//! only up to [`StateStore::flushed_index`].

mod backup;
mod buffer;
mod changes;
mod compaction;
mod damage;
mod erasure;
mod generation;
mod hot;
mod incoming;
mod install;
mod layout;
mod page;
mod reader;
mod rewrite;
mod row_map;
mod scan;
mod snapshot;
mod stored;
mod versions;

use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use failpoints::{Bug, crash_point};
use ledger::forms::Writes;
use ledger::forms::table::{self, Meta, Table};
use ledger::query::{Direction, Read};
use parking_lot::{Mutex, RwLock};
use sha2::{Digest as _, Sha256};
use types::Digest;

use crate::engine::DB;
use crate::error::StoreError;
use crate::files;
use crate::keyring::MasterKey;
use crate::meters::{Caches, StateMeters, Timer};

pub use backup::{Backup, BackupManifest};
use changes::Changes;
pub use damage::Damage;
use erasure::Erasure;
pub use erasure::Unerased;
use generation::Generation;
pub use incoming::{Incoming, MissingFile};
use reader::Reader;
use rewrite::Pass;
pub use snapshot::{Held, Manifest, Snapshot, SnapshotFile};

/// Bytes of unflushed writes after which the state needs a flush.
pub const FLUSH_BYTES: u64 = 64 * 1024 * 1024;
/// Unflushed entries after which the state needs a flush.
pub const FLUSH_ENTRIES: u64 = 50_000;
/// Unflushed deletions after which the state needs a flush. Expiry takes few bytes and entries, but
/// its replay reads every row before deleting it.
const FLUSH_DELETIONS: usize = 100_000;

/// The applied position: this node's own data next to the rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AppliedMeta {
    /// Index of the last applied entry.
    pub index: u64,
    /// Its complete id, as the replica encodes it.
    pub applied: Vec<u8>,
    /// The membership in force there, as the replica encodes it.
    pub membership: Vec<u8>,
}

/// What was written, and how much of it a crash would lose.
struct Written {
    applied: Option<AppliedMeta>,
    /// The position of the database. Later entries are in the buffer.
    stored: Option<AppliedMeta>,
    unflushed_bytes: u64,
    unflushed_deletions: usize,
    flushed: Option<u64>,
    pass: Option<Pass>,
    erasure: Erasure,
}

impl Written {
    /// Of a generation that has just been opened.
    fn of(generation: &Generation, erasure: Erasure) -> Result<Self, StoreError> {
        let applied = generation.applied()?;
        let flushed = applied.as_ref().map(|applied| applied.index);
        let pass = Pass::resumed(generation)?;
        Ok(Self {
            stored: applied.clone(),
            applied,
            unflushed_bytes: 0,
            unflushed_deletions: 0,
            flushed,
            pass,
            erasure,
        })
    }
}

/// The state of one node, open in one process.
pub struct StateStore {
    data_dir: PathBuf,
    master: MasterKey,
    live: RwLock<Arc<Generation>>,
    written: Mutex<Written>,
    /// Held while a snapshot is published or installed: one at a time.
    publishing: Mutex<()>,
    /// Written while an erasure replaces the newest snapshot, so that nobody finds it missing.
    replacing: RwLock<()>,
    /// No more snapshots are built.
    is_closing: AtomicBool,
    damage: Damage,
    meters: StateMeters,
}

impl StateStore {
    /// Opens the live generation in a data directory, or creates the first. An install that a crash
    /// interrupted is finished or undone.
    ///
    /// # Errors
    /// [`StoreError::Damaged`] if the directory is invalid, [`StoreError::OtherDataKey`] if the
    /// state is encrypted under another master key, or an error of the disk.
    pub fn open(data_dir: &Path, master: &MasterKey) -> Result<Self, StoreError> {
        files::create_dir(&data_dir.join("state"))?;
        files::create_dir(&data_dir.join("snap"))?;
        let number = install::recover(data_dir)?;
        let damage = Damage::default();
        let generation = Generation::open(data_dir, number, master, damage.clone())?;
        let written = Written::of(&generation, Erasure::of(&generation)?)?;
        Ok(Self {
            data_dir: data_dir.to_owned(),
            master: master.clone(),
            live: RwLock::new(Arc::new(generation)),
            written: Mutex::new(written),
            publishing: Mutex::new(()),
            replacing: RwLock::new(()),
            is_closing: AtomicBool::new(false),
            damage,
            meters: StateMeters::default(),
        })
    }

    /// Writes rows atomically together with the index up to which they are applied. Reads see them
    /// at once, although they may wait in a buffer.
    ///
    /// # Errors
    /// If the write fails; the node must stop then.
    pub fn write(&self, writes: &Writes, applied: &AppliedMeta) -> Result<(), StoreError> {
        let mut written = self.written.lock();
        let generation = self.generation();
        let writing = Timer::begin(&self.meters.write_seconds);
        if !generation.buffer.add(writes, applied.index) {
            self.empty_buffer(&mut written)?;
            if !generation.buffer.add(writes, applied.index) {
                self.store(&mut written, writes, applied)?;
            }
        }
        writing.done();
        // A restart replays every write, including those that never reach the database.
        written.unflushed_bytes += writes.byte_count() as u64;
        written.unflushed_deletions += writes.deletion_count();
        written.applied = Some(applied.clone());
        Ok(())
    }

    /// Moves the buffered rows to the database, where scans find them faster. They are durable only
    /// after a flush.
    ///
    /// # Errors
    /// If the write fails; the node must stop then.
    pub fn store_buffer(&self) -> Result<(), StoreError> {
        self.empty_buffer(&mut self.written.lock())
    }

    fn empty_buffer(&self, written: &mut Written) -> Result<(), StoreError> {
        let generation = self.generation();
        let buffered = generation.buffer.content();
        if let Some(applied) = buffered.applied.and(written.applied.clone()) {
            self.store(written, &buffered.rows, &applied)?;
            generation.buffer.clear();
        }
        Ok(())
    }

    /// Makes one write of the database.
    fn store(
        &self,
        written: &mut Written,
        writes: &Writes,
        applied: &AppliedMeta,
    ) -> Result<(), StoreError> {
        let generation = self.generation();
        let mut rows = writes.sorted();
        if Bug::LeafDropped.is_planted() {
            rows.retain(|(key, _)| !is_dropped(key, &self.data_dir));
        }
        let mut hot_rows: Vec<_> =
            rows.iter().filter(|(key, _)| hot::is_cached(key)).copied().collect();
        let mut changes = Changes::default();
        generation::add_applied(&mut changes, applied, written.stored.as_ref());
        let level = writes.get(&table::meta(Meta::FeatureLevel)).flatten();
        let begins = level.is_some_and(|level| generation.add_format_of(&mut changes, level));
        if begins && !rewrite::finds_plain_row(&generation)? {
            generation.forget_plain_rows();
        }
        let rotates = writes.chores.rotation && generation.is_encrypted();
        if rotates || (begins && generation.has_plain_rows()) {
            written.pass = Some(Pass::begin(&generation, &mut changes));
        }
        written.erasure.note(writes, applied.index, &mut changes);
        changes.add_rows(&generation, &rows)?;
        crash_point("state.write.before");
        generation.hot.writing();
        generation.store(changes)?;
        if Bug::HotRowsStale.is_planted() {
            hot_rows.clear();
        }
        generation.hot.written(&hot_rows, applied.index);
        crash_point("state.write.after");
        written.stored = Some(applied.clone());
        Ok(())
    }

    /// Whether new rows are encrypted, which they are from feature level 15 on.
    #[must_use]
    pub fn is_encrypted(&self) -> bool {
        self.live.read().is_encrypted()
    }

    /// The applied position, flushed or not.
    #[must_use]
    pub fn applied(&self) -> Option<AppliedMeta> {
        self.written.lock().applied.clone()
    }

    /// The index before which a crash cannot take the state back.
    #[must_use]
    pub fn flushed_index(&self) -> Option<u64> {
        self.written.lock().flushed
    }

    /// Whether so much is unflushed that a restart would replay too long.
    #[must_use]
    pub fn needs_flush(&self) -> bool {
        let written = self.written.lock();
        let applied = written.applied.as_ref().map_or(0, |applied| applied.index + 1);
        let flushed = written.flushed.map_or(0, |flushed| flushed + 1);
        written.unflushed_bytes >= FLUSH_BYTES
            || written.unflushed_deletions >= FLUSH_DELETIONS
            || applied.saturating_sub(flushed) >= FLUSH_ENTRIES
    }

    /// Bytes that were written since the last flush.
    #[must_use]
    pub fn unflushed_bytes(&self) -> u64 {
        self.written.lock().unflushed_bytes
    }

    /// Makes everything written before the call durable.
    ///
    /// # Errors
    /// If the flush fails; nothing counts as flushed then.
    pub fn flush(&self) -> Result<(), StoreError> {
        let (applied, bytes, deletions) = {
            let mut written = self.written.lock();
            self.empty_buffer(&mut written)?;
            let applied = written.applied.as_ref().map(|applied| applied.index);
            (applied, written.unflushed_bytes, written.unflushed_deletions)
        };
        crash_point("state.flush.before");
        let flushing = Timer::begin(&self.meters.flush_seconds);
        generation::flush(self.generation().db())?;
        flushing.done();
        crash_point("state.flush.after");
        let mut written = self.written.lock();
        written.flushed = written.flushed.max(applied);
        written.unflushed_bytes = written.unflushed_bytes.saturating_sub(bytes);
        written.unflushed_deletions = written.unflushed_deletions.saturating_sub(deletions);
        Ok(())
    }

    /// Runs `read` on a consistent view of the state, with the entry up to which it is applied.
    ///
    /// # Errors
    /// If the view cannot be created; `read` was not called then.
    pub fn with_view<T>(
        &self,
        read: impl FnOnce(&dyn Read, Option<u64>) -> T,
    ) -> Result<T, StoreError> {
        let generation = self.generation();
        let reader = Reader::frozen(&generation);
        let applied = reader.applied_index()?;
        Ok(read(&reader, applied))
    }

    /// The same for large scans: they do not fill the caches, so that nothing is evicted, and most
    /// of it is read from the disk.
    pub fn with_passing_view<T>(&self, read: impl FnOnce(&dyn Read) -> T) -> T {
        let generation = self.generation();
        read(&Reader::passing(&generation))
    }

    /// Known damage of this state: reads record wrong checksums, and others what else they find.
    #[must_use]
    pub fn damage(&self) -> &Damage {
        &self.damage
    }

    /// Runs `read` on the current state, unisolated. Only for the writer: others need
    /// [`Self::with_view`].
    pub fn with_live<T>(&self, read: impl FnOnce(&dyn Read) -> T) -> T {
        let generation = self.generation();
        read(&Reader::live(&generation))
    }

    /// SHA-256 over all rows in key order, each with its lengths, and the entry up to which they
    /// are applied. Equal logs give equal hashes; a node's own data is not included.
    ///
    /// # Errors
    /// If a row cannot be read.
    pub fn state_hash(&self) -> Result<(Option<u64>, Digest), StoreError> {
        let mut hasher = Sha256::new();
        let (index, scanned) = self.with_view(|view, index| {
            let mut row = |key: &[u8], value: &[u8]| {
                hasher.update((key.len() as u64).to_be_bytes());
                hasher.update(key);
                hasher.update((value.len() as u64).to_be_bytes());
                hasher.update(value);
                ControlFlow::Continue(())
            };
            (index, view.scan(&[], &[0xff; 64], Direction::Ascending, &mut row))
        })?;
        scanned.map_err(|fault| StoreError::damaged(fault.0))?;
        Ok((index, Digest(hasher.finalize().into())))
    }

    /// Updates the metrics that are read at each scrape only.
    pub fn sample(&self) {
        let families = generation::family_names().collect::<Vec<_>>();
        self.meters.database.sample(self.generation().db(), &families, Caches::Shared);
        let bytes = match self.latest_snapshot() {
            Ok(Some(snapshot)) => {
                telemetry::number(snapshot.manifest.files.iter().map(|file| file.bytes).sum())
            }
            Ok(None) => 0.0,
            Err(_) => f64::NAN,
        };
        self.meters.snapshot_bytes.set(bytes);
    }

    /// Runs `inspect` on the live database, whose directory is kept meanwhile.
    pub(crate) fn with_database<T>(&self, inspect: impl FnOnce(&DB) -> T) -> T {
        inspect(self.generation().db())
    }

    fn generation(&self) -> Arc<Generation> {
        self.live.read().clone()
    }
}

impl Drop for StateStore {
    /// The database flushes its rows when it closes. After a failure, the log still has them.
    fn drop(&mut self) {
        _ = self.store_buffer();
    }
}

/// Whether a leaf is dropped: one of twenty, another one on each node. For a planted bug.
fn is_dropped(key: &[u8], data_dir: &Path) -> bool {
    let is_leaf = key.get(4) == Some(&(Table::Leaves as u8));
    let name = data_dir.as_os_str().as_encoded_bytes();
    let own = name.iter().fold(0_u8, |sum, byte| sum.wrapping_add(*byte));
    is_leaf && key.last().is_some_and(|last| last % 20 == own % 20)
}
