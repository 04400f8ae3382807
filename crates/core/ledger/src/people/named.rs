//! The audit entries that say whose approval data has required.
//!
//! Invariant: they follow every entry that gives a held intent its approval rule, so the verifier
//! checks the votes against the ones since then.

use alloc::boxed::Box;

use minicbor::{Decode, Encode};
use policy::approvers::NamedApprovers;
use types::{LogTime, NamespaceId, Outcome, Reason, Stamp};

use crate::audit::LeafBody;
use crate::audit::leaf::LeafDetail;
use crate::people::events::LeafPeople;
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::rows::{Decision, Head};

/// See [`LeafPeople::ApproversNamed`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LeafApprovers {
    /// How many of them must approve.
    #[n(0)]
    pub count: u32,
    /// Who they are.
    #[n(1)]
    pub approvers: NamedApprovers,
    /// From when on another group may approve in their place.
    #[n(2)]
    pub escalates_at: Option<LogTime>,
}

impl<R: Read> Recorder<R> {
    /// Appends one leaf for each approval that data requires, if a reason calls for approvals.
    pub(crate) fn approver_leaves(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        head: &Head,
        decision: &Decision,
    ) -> Result<(), Fault> {
        // A standing approval allows the intent, but keeps the reasons that would hold it.
        let is_holding = |reason: &Reason| reason.outcome == Outcome::Hold;
        if decision.outcome == Outcome::Block || !decision.reasons.iter().any(is_holding) {
            return Ok(());
        }
        for need in &head.approval.rule.all_of {
            let Some(approvers) = need.named.clone() else { continue };
            let escalation = need.escalation.as_ref();
            let escalates_at = escalation.map(|one| head.submitted_at.plus_ms(one.after_ms));
            let leaf = LeafApprovers { count: need.count, approvers, escalates_at };
            let body = LeafBody::People(Box::new(LeafPeople::ApproversNamed(leaf)));
            self.leaf(stamp, namespace, None, Some(head.id), body, &LeafDetail::default())?;
        }
        Ok(())
    }
}
