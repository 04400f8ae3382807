//! Checks determinism on real data: the log replayed from the beginning must give the stored state,
//! byte for byte, and that state must contain all that the log knows to be committed.
//!
//! Invariant: the node's own files are only read. Opening a database writes to it, so a copy is
//! opened, in a directory that the caller provides; the node's lock is held meanwhile.

use std::fs::{File, OpenOptions};
use std::path::{Path, PathBuf};
use std::{fs, io};

use cluster_keys::seal::DataKey;
use ledger::query::{self, Read};
use rustix::fs::{FlockOperation, fcntl_lock};
use store::StoreError;
use store::log::{LogOptions, LogStore, MetaKind};
use store::state::StateStore;
use types::limits::REPLICATION_BYTES_MAX;
use types::{Digest, LogIndex};

use crate::config::master_key;
use crate::raft::apply;
use crate::raft::apply::{Applied, ApplyError, Chunk};
use crate::raft::codec;

/// The result of a replay.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReplayReport {
    /// The last entry that the stored state contains.
    pub applied_index: LogIndex,
    /// The last entry that the log is known to have committed.
    pub committed_index: LogIndex,
    /// Hash of the stored state.
    pub state_hash: Digest,
    /// Hash of the state that the log produces up to the same entry.
    pub replay_hash: Digest,
    /// Leaves of the stored audit tree.
    pub tree_size: u64,
    /// Root of the stored audit tree.
    pub tree_root: Digest,
    /// The result of the comparison.
    pub verdict: ReplayVerdict,
}

/// The result of a comparison.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReplayVerdict {
    /// The stored state is what the complete log produces.
    Equal,
    /// The stored state is not what its log produces.
    Differs,
    /// The stored state is right as far as it goes, and the log continues: what a killed node
    /// leaves, and catches up on at its next start.
    Behind,
    /// There is a log without a state.
    Missing,
}

/// Why a replay was not possible.
#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    /// The directory was never a node's.
    #[error("{path} holds no node data: {path}/raft is not a log", path = .0.display())]
    NoData(PathBuf),
    /// A node has the data open.
    #[error("{path} is in use by another process", path = .0.display())]
    InUse(PathBuf),
    /// The data cannot be copied.
    #[error("{path} cannot be copied: {source}", path = path.display())]
    Copy {
        /// Which file or directory.
        path: PathBuf,
        /// What the system said.
        source: io::Error,
    },
    /// The disk.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The beginning of the log was purged.
    #[error("the log was purged up to entry {0}; only a log from its first entry can be replayed")]
    Purged(u64),
    /// The log ends before the state.
    #[error("the state is applied up to entry {applied}, the log ends before it")]
    LogTooShort {
        /// Last applied entry.
        applied: u64,
    },
    /// An entry cannot be applied.
    #[error("the replay stopped: {0}")]
    Stopped(String),
}

impl From<ApplyError> for ReplayError {
    fn from(error: ApplyError) -> Self {
        Self::Stopped(error.to_string())
    }
}

/// Replays the log of a stopped node into a separate state and compares. `scratch` is an empty
/// directory of the caller, who removes it; table files are linked into it where both are on one
/// file system, and copied otherwise.
///
/// # Errors
/// [`ReplayError`] says why it cannot be done; a difference is not an error but a result.
pub fn replay(
    data_dir: &Path,
    scratch: &Path,
    data_key: &DataKey,
) -> Result<ReplayReport, ReplayError> {
    let (copy, master) = (scratch.join("copy"), master_key(data_key));
    let _lock = copied(data_dir, &copy)?;
    let has_state = has_state(data_dir)?;
    let log = LogStore::open(&copy, &LogOptions::default(), &master)?;
    if let Some(purged) = log.purged() {
        return Err(ReplayError::Purged(purged));
    }
    let stored = StateStore::open(&copy, &master)?;
    let replayed = StateStore::open(&scratch.join("replayed"), &master)?;
    let applied = stored.applied().map(|applied| applied.index);
    // The committed index is written with a later entry, so the state may be ahead of it.
    let committed = committed(&log)?.max(applied);

    let mut replay = Replay { log: &log, state: &replayed, progress: Applied::default(), next: 0 };
    replay.next = log.first().unwrap_or(0);
    replay.run(applied)?;
    let (index, state_hash) = stored.state_hash()?;
    let (_, replay_hash) = replayed.state_hash()?;
    replay.run(committed)?;
    let tree = stored.with_view(|view: &dyn Read, _| query::tree(view))?;
    let (tree_size, tree_root) = tree.map_err(|fault| ReplayError::Stopped(fault.to_string()))?;
    let verdict = match (has_state, state_hash == replay_hash, committed > applied) {
        (false, _, true) => ReplayVerdict::Missing,
        (_, false, _) => ReplayVerdict::Differs,
        (_, true, true) => ReplayVerdict::Behind,
        (_, true, false) => ReplayVerdict::Equal,
    };
    Ok(ReplayReport {
        applied_index: LogIndex(index.unwrap_or(0)),
        committed_index: LogIndex(committed.unwrap_or(0)),
        state_hash,
        replay_hash,
        tree_size,
        tree_root,
        verdict,
    })
}

/// Copies the data of a stopped node, and returns the lock that keeps it from being started.
pub(crate) fn copied(data_dir: &Path, to: &Path) -> Result<File, ReplayError> {
    if !data_dir.join("raft").join("CURRENT").is_file() {
        return Err(ReplayError::NoData(data_dir.to_owned()));
    }
    let lock = lock(data_dir)?;
    copy_data(data_dir, to)?;
    Ok(lock)
}

/// Applies all further entries of its log to a state.
pub(crate) fn finish(log: &LogStore, state: &StateStore) -> Result<(), ReplayError> {
    let progress = Applied::of(state)?;
    let first = log.first().unwrap_or(0);
    let next = state.applied().map_or(first, |applied| applied.index + 1);
    Replay { log, state, progress, next }.run(log.last())
}

/// Takes the lock that a running node holds on its log, so that none starts meanwhile.
fn lock(data_dir: &Path) -> Result<File, ReplayError> {
    let path = data_dir.join("raft").join("LOCK");
    // Every log that was ever open has this file; none is created.
    let file = OpenOptions::new().read(true).write(true).open(&path);
    let file = file.map_err(|source| ReplayError::Copy { path, source })?;
    match fcntl_lock(&file, FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => Ok(file),
        Err(_) => Err(ReplayError::InUse(data_dir.to_owned())),
    }
}

/// Whether the live generation of the state exists.
fn has_state(data_dir: &Path) -> Result<bool, ReplayError> {
    let path = data_dir.join("CURRENT");
    match fs::read_to_string(&path) {
        Ok(name) => Ok(data_dir.join("state").join(name.trim_end()).join("CURRENT").is_file()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        Err(source) => Err(ReplayError::Copy { path, source }),
    }
}

/// The last entry that the log says is committed.
fn committed(log: &LogStore) -> Result<Option<u64>, ReplayError> {
    match log.meta(MetaKind::Committed)?.as_deref() {
        None | Some([]) => Ok(None),
        Some(bytes) => {
            let id = codec::decode_log_id(bytes);
            let id = id.map_err(|error| ReplayError::Stopped(error.to_string()))?;
            Ok(Some(id.index))
        }
    }
}

/// Copies what log and state are opened from, without the snapshots.
fn copy_data(from: &Path, to: &Path) -> Result<(), ReplayError> {
    make_dir(to)?;
    for name in ["hwm", "CURRENT"] {
        let source = from.join(name);
        if source.is_file() {
            copy_file(&source, &to.join(name))?;
        }
    }
    for name in ["raft", "state"] {
        let source = from.join(name);
        if source.is_dir() {
            copy_dir(&source, &to.join(name))?;
        }
    }
    Ok(())
}

fn copy_dir(from: &Path, to: &Path) -> Result<(), ReplayError> {
    let failed = |source| ReplayError::Copy { path: from.to_owned(), source };
    make_dir(to)?;
    for entry in fs::read_dir(from).map_err(failed)? {
        let name = entry.map_err(failed)?.file_name();
        let (source, target) = (from.join(&name), to.join(&name));
        if source.is_dir() {
            copy_dir(&source, &target)?;
        } else if name != "LOCK" {
            copy_file(&source, &target)?;
        }
    }
    Ok(())
}

fn make_dir(path: &Path) -> Result<(), ReplayError> {
    fs::create_dir(path).map_err(|source| ReplayError::Copy { path: path.to_owned(), source })
}

/// A table file never changes once it is written: a hard link is as good as a copy.
fn copy_file(from: &Path, to: &Path) -> Result<(), ReplayError> {
    let is_table = from.extension().is_some_and(|ending| ending == "sst");
    if is_table && fs::hard_link(from, to).is_ok() {
        return Ok(());
    }
    let copied = fs::copy(from, to).map(drop);
    copied.map_err(|source| ReplayError::Copy { path: from.to_owned(), source })
}

/// A replay in progress.
struct Replay<'a> {
    log: &'a LogStore,
    state: &'a StateStore,
    progress: Applied,
    next: u64,
}

impl Replay<'_> {
    /// Replays up to and including an entry.
    fn run(&mut self, last: Option<u64>) -> Result<(), ReplayError> {
        let Some(last) = last else { return Ok(()) };
        while self.next <= last {
            let entries = self.log.read(self.next..last + 1, REPLICATION_BYTES_MAX)?;
            if entries.is_empty() {
                return Err(ReplayError::LogTooShort { applied: last });
            }
            let mut chunk = Chunk::default();
            for (index, bytes) in entries {
                let entry = codec::decode_entry(index, &bytes)
                    .map_err(|error| ReplayError::Stopped(error.to_string()))?;
                self.next = index + 1;
                if chunk.push(entry, false) {
                    apply::apply(self.state, &mut self.progress, std::mem::take(&mut chunk))?;
                }
            }
            if !chunk.is_empty() {
                apply::apply(self.state, &mut self.progress, chunk)?;
            }
            if self.state.needs_flush() {
                self.state.flush()?;
            }
        }
        Ok(())
    }
}
