//! The counts of the steps that running undos have ended, so that a poll reads only the new steps.
//!
//! Invariant: no values are kept, so a redaction has nothing to erase here.

use std::collections::{BTreeMap, VecDeque};

use api::UndoState;
use parking_lot::Mutex;
use types::{IntentId, NamespaceId};

const UNDOS_MAX: usize = 16;

/// The numbers of some items.
#[derive(Default)]
pub(super) struct Tally {
    /// By state, without zeros.
    pub(super) counts: BTreeMap<String, u64>,
    pub(super) partly_restored: u64,
    pub(super) added_rows: BTreeMap<String, u64>,
}

/// The tallies of the first steps of each undo. The undo that was polled last comes first.
#[derive(Default)]
pub(crate) struct StepTallies(Mutex<VecDeque<(NamespaceId, IntentId, Vec<Tally>)>>);

impl Tally {
    pub(super) fn add(&mut self, other: &Self) {
        for (state, count) in &other.counts {
            *self.counts.entry(state.clone()).or_default() += count;
        }
        for (table, rows) in &other.added_rows {
            *self.added_rows.entry(table.clone()).or_default() += rows;
        }
        self.partly_restored += other.partly_restored;
    }

    pub(super) fn add_pending(&mut self, count: usize) {
        *self.counts.entry(UndoState::Pending.to_string()).or_default() += count as u64;
    }

    pub(super) fn total(&self) -> u64 {
        self.counts.values().sum()
    }

    pub(super) fn count(&self, state: &UndoState) -> u64 {
        self.counts.get(state.as_str()).copied().unwrap_or(0)
    }
}

impl StepTallies {
    pub(super) fn take(&self, namespace: NamespaceId, undo: IntentId) -> Vec<Tally> {
        let mut entries = self.0.lock();
        let at = entries.iter().position(|entry| (entry.0, entry.1) == (namespace, undo));
        at.and_then(|at| entries.remove(at)).map(|entry| entry.2).unwrap_or_default()
    }

    pub(super) fn put(&self, namespace: NamespaceId, undo: IntentId, steps: Vec<Tally>) {
        let mut entries = self.0.lock();
        entries.push_front((namespace, undo, steps));
        entries.truncate(UNDOS_MAX);
    }
}
