//! The database under both stores: RocksDB, or in a simulation a model of what RocksDB may do.
//!
//! Invariant: nothing else in this crate names a database, so both engines get the same calls.

#[cfg(not(feature = "simulated"))]
mod rocks;
#[cfg(feature = "simulated")]
pub(crate) mod simulated;

#[cfg(not(feature = "simulated"))]
pub(crate) use rocks::*;
#[cfg(feature = "simulated")]
pub(crate) use simulated::*;

use std::path::PathBuf;

use crate::error::{Context as _, StoreError};

/// The log's single values are stored next to its entries.
pub(crate) const LOG_FAMILIES: [&str; 2] = ["log", "meta"];

/// A file or directory without which a node cannot start again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NeededFile {
    pub(crate) path: PathBuf,
    /// The length of a file that is never written again.
    pub(crate) final_bytes: Option<u64>,
}

impl NeededFile {
    /// A directory, or a file that is still being written.
    pub(crate) fn in_use(path: PathBuf) -> Self {
        Self { path, final_bytes: None }
    }
}

/// A column family that was opened with the database.
pub(crate) fn family<'d>(db: &'d DB, name: &'static str) -> &'d ColumnFamily {
    db.cf_handle(name).expect("every column family is opened with the database")
}

/// Syncs the WAL to the disk.
pub(crate) fn sync_wal(db: &DB) -> Result<(), StoreError> {
    db.flush_wal(true).context("sync the log")
}
