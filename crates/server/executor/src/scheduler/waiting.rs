//! Intents that wait for a secret: counted by intent, and logged once for each destination.
//!
//! Invariant: the same fault of the same destination is logged once until something about it
//! changes, however many intents wait for it and however often each is tried.

use std::collections::{HashMap, HashSet};

use parking_lot::Mutex;
use types::IntentId;

use crate::scheduler::lanes::LaneId;

/// Destinations that are remembered; with more, faults may be logged again.
const DESTINATIONS_MAX: usize = 4_096;

/// What waits, and what was logged of it.
#[derive(Default)]
pub(crate) struct Waiting(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    intents: HashSet<IntentId>,
    reported: HashMap<LaneId, String>,
}

impl Waiting {
    /// A secret of an intent's destination is unavailable. True if that is new and to be logged.
    pub(crate) fn wants(&self, key: LaneId, intent: IntentId, fault: &str) -> bool {
        let mut inner = self.0.lock();
        inner.intents.insert(intent);
        if inner.reported.get(&key).is_some_and(|reported| reported == fault) {
            return false;
        }
        if inner.reported.len() >= DESTINATIONS_MAX {
            inner.reported.clear();
        }
        inner.reported.insert(key, fault.to_owned());
        true
    }

    /// An intent has all secrets of its destination. True if they were unavailable before.
    pub(crate) fn has(&self, key: &LaneId, intent: IntentId) -> bool {
        let mut inner = self.0.lock();
        inner.intents.remove(&intent);
        inner.reported.remove(key).is_some()
    }

    /// Whether a secret of this destination was unavailable when it was last tried.
    pub(crate) fn lacks(&self, key: &LaneId) -> bool {
        self.0.lock().reported.contains_key(key)
    }

    /// Forgets an intent that is no longer runnable.
    pub(crate) fn forget(&self, intent: IntentId) {
        self.0.lock().intents.remove(&intent);
    }

    pub(crate) fn count(&self) -> usize {
        self.0.lock().intents.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(name: &str) -> LaneId {
        LaneId { namespace: types::NamespaceId::DEFAULT, name: name.into() }
    }

    #[test]
    fn a_fault_is_told_once_until_it_changes() {
        let waiting = Waiting::default();
        let told = |name: &str, intent: u64, fault: &str| {
            waiting.wants(key(name), IntentId(intent), fault)
        };
        assert!(told("phone", 1, "no file"));
        assert!(!told("phone", 1, "no file"), "again");
        assert!(!told("phone", 2, "no file"), "another intent of the same");
        assert!(told("crm", 3, "no file"), "another destination");
        assert!(told("phone", 2, "it is empty"), "another fault");
        assert_eq!(waiting.count(), 3);
        assert!(waiting.has(&key("phone"), IntentId(1)), "it is available again");
        assert!(!waiting.has(&key("phone"), IntentId(2)), "that was logged");
        assert!(told("phone", 2, "it is empty"), "and unavailable again");
        waiting.forget(IntentId(2));
        assert_eq!(waiting.count(), 1, "others ended meanwhile");
    }
}
