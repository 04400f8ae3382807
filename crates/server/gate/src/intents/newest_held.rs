//! The ids of a namespace's newest held intents, kept current by the audit leaves.
//!
//! Every decided intent leaves a tombstone in the list of held ones until RocksDB compacts it, and
//! a scan from the newest end would step over all of them.
//! Invariant: it has every intent that is held at its tree size, from its floor upwards.

use std::collections::BTreeSet;

use ledger::forms::Fault;
use ledger::query::{self, Direction, Read};
use types::{IntentId, NamespaceId, Phase};

/// Leaves that are read to catch up; after more, the list is scanned again.
const LEAVES_MAX: u64 = 500;

/// The newest held intents at one size of the audit tree.
#[derive(Debug, Clone, Default)]
pub(crate) struct NewestHeld {
    ids: BTreeSet<IntentId>,
    /// Nothing is known below this id; `None` before the first scan.
    floor: Option<IntentId>,
    tree_size: u64,
}

impl NewestHeld {
    pub(crate) fn ids(&self) -> Vec<IntentId> {
        self.ids.iter().copied().collect()
    }

    pub(crate) fn keep_later(&mut self, other: Self) {
        if other.tree_size > self.tree_size {
            *self = other;
        }
    }

    /// The newest `count` in this view; unchanged if it is of a later one already.
    pub(crate) fn at(
        self,
        state: &dyn Read,
        (namespace, tree_size): (NamespaceId, u64),
        count: usize,
    ) -> Result<Self, Fault> {
        if tree_size <= self.tree_size {
            return Ok(self);
        }
        let Self { mut ids, mut floor, tree_size: from } = self;
        let changed = match floor {
            Some(_) if tree_size - from <= LEAVES_MAX => {
                query::intents_changed(state, namespace, from..tree_size)?
            }
            _ => None,
        };
        if changed.is_none() {
            (ids, floor) = (BTreeSet::new(), None);
        }
        for id in changed.into_iter().flatten().filter(|id| Some(*id) >= floor) {
            match query::head(state, namespace, id)? {
                Some(head) if head.phase == Phase::Held => ids.insert(id),
                _ => ids.remove(&id),
            };
        }
        while ids.len() > count {
            ids.pop_first();
            floor = ids.first().copied();
        }
        let lacking = count - ids.len();
        if lacking > 0 && floor != Some(IntentId(0)) {
            let older = query::held(state, namespace, floor, Direction::Descending, lacking)?;
            floor = Some(older.get(lacking - 1).copied().unwrap_or(IntentId(0)));
            ids.extend(older);
        }
        Ok(Self { ids, floor, tree_size })
    }
}
