//! Finds the accounts of a namespace by their names, without reading them all for each intent.
//!
//! Invariant: an index is used only while no principal has changed on this node since it was made.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use cluster_log::Progress;
use ledger::query::{self, Read};
use parking_lot::Mutex;
use payloads::text::person_name;
use types::{AgentId, LogIndex, NamespaceId};

use crate::errors::GateError;
use crate::handle::Gate;
use crate::people::persons::{Persons, official_names};

/// The names of the principals of a namespace.
pub(crate) struct AccountIndex {
    pub(super) persons: Persons,
    /// The accounts that may approve, by their official names.
    deciders: BTreeMap<String, BTreeSet<AgentId>>,
}

/// The index of each namespace that has needed one, with the last log entry that it reflects.
#[derive(Default)]
pub(crate) struct AccountIndexes(Mutex<BTreeMap<NamespaceId, (LogIndex, Arc<AccountIndex>)>>);

impl AccountIndex {
    pub(super) fn read(state: &dyn Read, namespace: NamespaceId) -> Result<Self, GateError> {
        let all = query::agents(state, namespace, None, usize::MAX)?;
        let mut deciders = BTreeMap::<_, BTreeSet<_>>::new();
        for row in all.iter().filter(|row| row.may_decide()) {
            for name in official_names(row) {
                deciders.entry(name).or_default().insert(row.id);
            }
        }
        Ok(Self { persons: Persons::of(&all), deciders })
    }

    /// The accounts that may approve, and go by a name.
    pub(super) fn called(&self, name: &str) -> Vec<AgentId> {
        self.deciders.get(&person_name(name)).into_iter().flatten().copied().collect()
    }
}

impl Gate {
    /// The index of a namespace. If it is outdated, it is read from this view of the state.
    pub(super) fn account_index(
        &self,
        state: &dyn Read,
        progress: Progress,
        namespace: NamespaceId,
    ) -> Result<Arc<AccountIndex>, GateError> {
        let changed = self.log.cache_version().changed;
        let mut indexes = self.account_indexes.0.lock();
        indexes.retain(|_, (read_at, _)| *read_at >= changed);
        if let Some((_, index)) = indexes.get(&namespace) {
            return Ok(Arc::clone(index));
        }
        // Other namespaces do not wait while this one is read.
        drop(indexes);
        let index = Arc::new(AccountIndex::read(state, namespace)?);
        self.account_indexes.0.lock().insert(namespace, (progress.index, Arc::clone(&index)));
        Ok(index)
    }
}
