//! Lists the objects of the archive that a backup refers to. There can be millions.

use std::path::Path;

use cluster_keys::seal::DataKey;
use ledger::archive::{self, ObjectRef};
use ledger::{Fault, Read, query};
use store::state::StateStore;
use types::{IntentId, LogIndex, NamespaceId};

use crate::backup::error::BackupError;
use crate::config::master_key;

const PAGE_SEGMENTS: usize = 256;

/// A position in the archive's catalog.
pub struct ArchiveObjects {
    state: StateStore,
    next_leaf: u64,
    /// The unfinished namespaces, each with its next id.
    namespaces: Vec<(NamespaceId, IntentId)>,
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
        let rows = read(&state, |view| query::namespaces(view))?;
        let namespaces = rows.iter().map(|row| (row.id, IntentId(0))).collect();
        Ok(Self { state, next_leaf: 0, namespaces })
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
        let sealed =
            read(&self.state, |view| archive::audit_segments(view, self.next_leaf, PAGE_SEGMENTS))?;
        if let Some(newest) = sealed.last() {
            self.next_leaf = newest.end;
            return Ok(Some(sealed.into_iter().map(|segment| segment.object).collect()));
        }
        let Some((namespace, from)) = self.namespaces.pop() else { return Ok(None) };
        let moved = read(&self.state, |view| {
            archive::intent_segments(view, namespace, from, PAGE_SEGMENTS)
        })?;
        self.namespaces.extend(moved.last().map(|newest| (namespace, IntentId(newest.last.0 + 1))));
        Ok(Some(moved.into_iter().filter_map(|segment| segment.object).collect()))
    }
}

fn read<T>(
    state: &StateStore,
    query: impl FnOnce(&dyn Read) -> Result<T, Fault>,
) -> Result<T, BackupError> {
    state.with_view(|view, _| query(view))?.map_err(BackupError::other)
}
