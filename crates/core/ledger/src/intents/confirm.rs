//! Confirmations: an agent's owner releases what only rules with `owner_may_confirm` hold.
//!
//! Invariant: a confirmation is the only vote on its intent. It never counts for another rule, for
//! a standing approval or for an undo, and it never comes through a link or a delegation.

use types::{NamespaceId, Phase, Reason};

use crate::command::Approve;
use crate::identities::Vote;
use crate::intents::approve::Voter;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::rows::link::Factor;
use crate::rows::{Decision, Head};

impl Head {
    /// Whether its agent's owner may confirm it now.
    #[must_use]
    pub fn is_confirmable(&self, decision: &Decision) -> bool {
        self.phase == Phase::Held && self.asks_owner(decision)
    }

    /// Whether its agent's owner has confirmed it, or could do so while it was held. The ledger can
    /// add reasons to a decision, such as an exceeded budget, which the rule does not show.
    #[must_use]
    pub fn asks_owner(&self, decision: &Decision) -> bool {
        let is_permitted = self.approval.rule.owner_may_confirm
            && decision.reasons.iter().all(Reason::permits_confirmation);
        is_permitted || (self.phase != Phase::Held && self.is_confirmed())
    }

    /// Whether it was allowed by the confirmation of its agent's owner.
    #[must_use]
    pub fn is_confirmed(&self) -> bool {
        self.approval.votes.iter().any(Vote::is_confirmation)
    }
}

/// Whether a vote is a confirmation. The node has checked that the voter owns the agent.
pub(super) fn is_confirmation(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    voter: &Voter,
    command: &Approve,
) -> Result<bool, Fault> {
    let is_owner = command.who.as_ref().is_some_and(|who| who.may_confirm)
        && command.on_behalf_of.is_none()
        && voter.factor != Some(Factor::Link)
        && voter.person.id != head.agent
        && voter.credential != head.credential;
    Ok(is_owner && head.is_confirmable(&state::shared_content(ledger, namespace, head)?.decision))
}
