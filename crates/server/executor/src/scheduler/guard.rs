//! The checks that a call must pass right before each of its requests is written.

use std::time::Instant;

use ledger::forms::execution::OrderRow;
use types::NamespaceId;

use crate::connectors::retry::CallGuard;
use crate::scheduler::attempt::LeaderTerm;

/// The call of an order: wanted while its executor runs and no freeze covers it.
pub(super) struct OfOrder<'a> {
    pub(super) leader_term: &'a LeaderTerm,
    pub(super) namespace: NamespaceId,
    pub(super) order: &'a OrderRow,
}

impl OfOrder<'_> {
    /// After the order's deadline, somebody else may report its outcome.
    fn is_ours(&self) -> bool {
        self.leader_term.gate.is_carried_out_by(self.namespace, self.order).unwrap_or(false)
    }

    /// While the lease of this term is valid, no other leader can have confirmed a freeze or put
    /// this call in doubt. It is checked last, because a read of the ledger can outlast it.
    fn has_lease(&self) -> bool {
        self.leader_term.gate.holds_lease() && self.leader_term.is_current()
    }
}

impl CallGuard for OfOrder<'_> {
    fn still(&self) -> bool {
        self.leader_term.begins() && self.leader_term.is_free(self.namespace, self.order)
    }

    fn starts(&self) -> bool {
        // A freeze that is settled from here on names it.
        self.still()
            && self.is_ours()
            && self.leader_term.in_flight.start(self.order.id)
            && self.has_lease()
    }

    fn continues(&self) -> bool {
        // A stopping node lets it complete within the drain time; one that may have lost its
        // leadership does not.
        let has_time = self.leader_term.last_steps_by.get().is_none_or(|by| Instant::now() < *by);
        has_time
            && self.is_ours()
            && self.leader_term.is_free(self.namespace, self.order)
            && self.has_lease()
    }

    fn was_frozen(&self) -> bool {
        self.leader_term.in_flight.was_frozen(self.order.id)
    }
}
