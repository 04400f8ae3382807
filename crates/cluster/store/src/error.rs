//! Errors of the disk. Each names the operation; none is ignored.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ledger::forms::Fault;
use types::codec::CodecError;

use crate::engine::{Error, ErrorKind};

/// A failed operation on the log store or the state store.
#[derive(Debug, Clone, thiserror::Error)]
pub enum StoreError {
    /// The database returned an error.
    #[error("cannot {action}: {source}")]
    Database {
        /// The operation.
        action: &'static str,
        /// The error of the database.
        source: Error,
    },
    /// A file or directory operation failed.
    #[error("cannot {action} {path}: {source}", path = path.display())]
    File {
        /// The operation.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the system.
        source: Arc<io::Error>,
    },
    /// Another process has the data directory open.
    #[error(
        "{path} is in use by another process; stop it, or give this node its own data directory",
        path = .0.display()
    )]
    InUse(PathBuf),
    /// Stored bytes are corrupted. They are never served.
    #[error("stored data is damaged: {0}; replace this node under a new id")]
    Damaged(String),
    /// A backup that was changed or is incomplete.
    #[error("{dir} is not a complete backup: {what}; use another one", dir = dir.display())]
    NotWhole {
        /// Where it is.
        dir: PathBuf,
        /// What is wrong with it.
        what: String,
    },
    /// Rows written by another build. All nodes of a cluster write one format.
    #[error(
        "the state is not of format {known}, the one that this build reads: run the build that \
         wrote it on every node, or create a new cluster in empty directories"
    )]
    Format {
        /// What this build reads and writes.
        known: u64,
    },
    /// Intact data in a format that came after this build.
    #[error("this build cannot read {0}, because a newer version wrote it; run that version")]
    Newer(String),
    /// A state whose feature level was raised by a newer build.
    #[error("the state has feature level {found}, this build knows {known}; run a newer one")]
    Level {
        /// The level in force.
        found: u32,
        /// The newest that this build knows.
        known: u32,
    },
    /// The storage keys cannot be decrypted.
    #[error(
        "the data key differs from the one that the stored data is encrypted with; use the \
         data.key of the cluster that wrote the data, with all of its lines in their order"
    )]
    OtherDataKey,
    /// The disk has no space for a second copy of the state.
    #[error("rewriting the state needs {needed} bytes and the disk has {free}; free space")]
    NoRoomToRewrite {
        /// Bytes that must be free.
        needed: u64,
        /// Bytes that are free.
        free: u64,
    },
    /// A compaction has not replaced all files, for example because the node is stopping.
    #[error("the database has not rewritten {0}")]
    NotRewritten(String),
    /// Entries must be consecutive.
    #[error("log entry {found} cannot follow: {expected} is next")]
    Hole {
        /// The index that must come next.
        expected: u64,
        /// The index that came.
        found: u64,
    },
    /// An earlier write or sync failed; what reached the disk is unknown, so everything is refused.
    #[error("the log store stopped after a failed write: {0}")]
    Poisoned(Arc<str>),
    /// The disk returned less than was synced. This node may have acknowledged the lost records.
    #[error(
        "synced records are lost: {what} reached {marked} before, now {found}; this node must not \
         vote again: remove it and let it join under a new id"
    )]
    LostSyncedRecords {
        /// Log entries or votes.
        what: &'static str,
        /// The high-water mark.
        marked: u64,
        /// What recovery found.
        found: u64,
    },
    /// The disk has no space for a snapshot.
    #[error("a snapshot needs {needed} bytes and the disk has {free}; free space or add a disk")]
    NoRoom {
        /// Bytes that are still to be received.
        needed: u64,
        /// Bytes that are free.
        free: u64,
    },
    /// A snapshot never replaces newer state, nor a newer snapshot.
    #[error("snapshot at {offered} is not newer than {current}")]
    NotNewer {
        /// Index of the offered snapshot.
        offered: u64,
        /// Index of the current state or snapshot.
        current: u64,
    },
}

/// What the system reports for a full disk, as the database passes it on.
pub const NO_SPACE: &str = "No space left";

/// Whether the text of an error says that stored data is damaged. Raft passes on only the text.
#[must_use]
pub fn reports_damage(text: &str) -> bool {
    text.contains("stored data is damaged: ") || text.contains(": Corruption: ")
}

impl StoreError {
    pub(crate) fn file(action: &'static str, path: &Path, source: io::Error) -> Self {
        Self::File { action, path: path.to_owned(), source: Arc::new(source) }
    }

    pub(crate) fn damaged(what: impl Into<String>) -> Self {
        Self::Damaged(what.into())
    }

    /// Whether other bytes were read back than had been written.
    #[must_use]
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Database { source, .. } => source.kind() == ErrorKind::Corruption,
            other => matches!(other, Self::Damaged(_)),
        }
    }

    /// Whether the disk is full. Reads still work; the node must stop accepting work.
    #[must_use]
    pub fn is_disk_full(&self) -> bool {
        match self {
            Self::Database { source, .. } => source.as_ref().contains(NO_SPACE),
            Self::File { source, .. } => source.kind() == io::ErrorKind::StorageFull,
            Self::Poisoned(reason) => reason.contains(NO_SPACE),
            _ => false,
        }
    }
}

/// Counts data that was read back with a wrong checksum.
pub(crate) fn checksum_failed() {
    telemetry::CHECKSUM_FAILURES.counter(&[]).increment(1);
}

/// Adds the name of the operation to an error of the database.
pub(crate) trait Context<T> {
    fn context(self, action: &'static str) -> Result<T, StoreError>;
}

impl<T> Context<T> for Result<T, Error> {
    fn context(self, action: &'static str) -> Result<T, StoreError> {
        self.map_err(|source| {
            if source.kind() == ErrorKind::Corruption {
                checksum_failed();
            }
            StoreError::Database { action, source }
        })
    }
}

impl From<CodecError> for StoreError {
    fn from(error: CodecError) -> Self {
        Self::damaged(error.to_string())
    }
}

impl From<StoreError> for io::Error {
    fn from(error: StoreError) -> Self {
        let kind =
            if error.is_disk_full() { io::ErrorKind::StorageFull } else { io::ErrorKind::Other };
        Self::new(kind, error)
    }
}

impl From<StoreError> for Fault {
    fn from(error: StoreError) -> Self {
        Self(error.to_string())
    }
}
