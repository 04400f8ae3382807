//! Lists the objects of the archive that a backup refers to. There can be millions.

use std::path::Path;

use cluster_keys::seal::DataKey;
use ledger::forms::Fault;
use ledger::forms::archive::ObjectRef;
use ledger::query::Read;
use ledger::query::archive::{self, ObjectCursor};
use store::state::StateStore;
use types::LogIndex;

use crate::backup::error::BackupError;
use crate::config::master_key;

/// A position in the archive's catalog.
pub struct ArchiveObjects {
    state: StateStore,
    cursor: ObjectCursor,
}

impl ArchiveObjects {
    /// Opens the state that [`crate::check_backup`] has built in `scratch`.
    ///
    /// # Errors
    /// If that state cannot be read.
    pub fn open(scratch: &Path, data_key: &DataKey) -> Result<Self, BackupError> {
        Self::new(StateStore::open(scratch, &master_key(data_key))?)
    }

    pub(crate) fn new(state: StateStore) -> Result<Self, BackupError> {
        let cursor = read(&state, |view| ObjectCursor::new(view))?;
        Ok(Self { state, cursor })
    }

    /// The names of the objects that any state from the entry `oldest` on refers to. Replaced
    /// objects come first, because a running cluster deletes them when its backups expire.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn names_since(mut self, oldest: LogIndex) -> Result<Vec<String>, BackupError> {
        let replaced = read(&self.state, |view| archive::retired(view, oldest, usize::MAX))?;
        let mut names: Vec<String> = replaced.into_iter().map(|(_, _, name)| name).collect();
        while let Some(page) = self.next_page()? {
            names.extend(page.into_iter().map(|object| object.name));
        }
        Ok(names)
    }

    /// The next objects, which may be none, or `None` at the end.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn next_page(&mut self) -> Result<Option<Vec<ObjectRef>>, BackupError> {
        read(&self.state, |view| self.cursor.next_page(view))
    }
}

fn read<T>(
    state: &StateStore,
    query: impl FnOnce(&dyn Read) -> Result<T, Fault>,
) -> Result<T, BackupError> {
    state.with_view(|view, _| query(view))?.map_err(BackupError::other)
}
