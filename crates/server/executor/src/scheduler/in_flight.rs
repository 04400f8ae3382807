//! Which calls have started, and which never start any more because a freeze came first.
//!
//! Invariant: once [`InFlight::take_back`] has returned, no call that it was given and did not name
//! starts.

use std::collections::{BTreeSet, HashSet};

use ledger::forms::freezes::Settled;
use parking_lot::Mutex;
use types::ExecutionId;

/// The calls of one executor.
#[derive(Default)]
pub(crate) struct InFlight(Mutex<Inner>);

#[derive(Default)]
struct Inner {
    /// May be written from now on, or were.
    started: HashSet<ExecutionId>,
    taken_back: HashSet<ExecutionId>,
    /// Had started when a freeze covered them.
    frozen: HashSet<ExecutionId>,
}

impl InFlight {
    /// A call is about to be written; false if it was cancelled.
    pub(crate) fn start(&self, execution: ExecutionId) -> bool {
        let mut inner = self.0.lock();
        if inner.taken_back.contains(&execution) {
            return false;
        }
        inner.started.insert(execution);
        true
    }

    /// A freeze has cancelled it.
    pub(crate) fn is_taken_back(&self, execution: ExecutionId) -> bool {
        self.0.lock().taken_back.contains(&execution)
    }

    /// A freeze has covered it after its start.
    pub(crate) fn was_frozen(&self, execution: ExecutionId) -> bool {
        self.0.lock().frozen.contains(&execution)
    }

    /// Cancels what has not started, and leaves in each list what has. Returns what was cancelled.
    pub(crate) fn take_back(&self, freezes: &mut [Settled]) -> Vec<ExecutionId> {
        let (mut inner, mut taken_back) = (self.0.lock(), BTreeSet::new());
        for freeze in freezes {
            freeze.running.retain(|call| {
                let started = inner.started.contains(&call.execution);
                if started {
                    inner.frozen.insert(call.execution);
                } else {
                    inner.taken_back.insert(call.execution);
                    taken_back.insert(call.execution);
                }
                started
            });
        }
        taken_back.into_iter().collect()
    }

    /// A call has an outcome that was acknowledged.
    pub(crate) fn end(&self, execution: ExecutionId) {
        let mut inner = self.0.lock();
        inner.started.remove(&execution);
        inner.taken_back.remove(&execution);
        inner.frozen.remove(&execution);
    }
}

#[cfg(test)]
mod tests {
    use ledger::forms::freezes::Running;
    use types::{FreezeId, IntentId, NamespaceId};

    use super::*;

    #[test]
    fn what_has_not_started_when_a_freeze_is_settled_never_starts() {
        let in_flight = InFlight::default();
        let running = |id| Running { execution: ExecutionId(id), intent: IntentId(id) };
        let freeze = |calls: &[u64]| Settled {
            home: NamespaceId::DEFAULT,
            freeze: FreezeId(1),
            running: calls.iter().copied().map(running).collect(),
        };
        assert!(in_flight.start(ExecutionId(1)));
        let mut freezes = [freeze(&[1, 2]), freeze(&[2, 3])];
        assert_eq!(in_flight.take_back(&mut freezes), [ExecutionId(2), ExecutionId(3)]);
        assert_eq!(freezes, [freeze(&[1]), freeze(&[])]);
        assert!(in_flight.start(ExecutionId(1)), "a retried call was reported as started");
        assert!(!in_flight.start(ExecutionId(2)) && !in_flight.start(ExecutionId(3)));
        assert!(
            in_flight.is_taken_back(ExecutionId(3)) && !in_flight.is_taken_back(ExecutionId(1))
        );
        assert!(in_flight.was_frozen(ExecutionId(1)) && !in_flight.was_frozen(ExecutionId(4)));
        assert!(in_flight.start(ExecutionId(4)), "no freeze covers it");
        in_flight.end(ExecutionId(2));
        assert!(in_flight.start(ExecutionId(2)), "an unknown id");
    }
}
