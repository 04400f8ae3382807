//! Confirmations: an agent's owner releases what only rules with `owner_may_confirm` hold.
//!
//! Invariant: a confirmation is the only vote on its intent. It never counts for another rule, for
//! a standing approval or for an undo, and it never comes through a link or a delegation.

use types::NamespaceId;

use crate::decide::intents::approve::Voter;
use crate::forms::Fault;
use crate::forms::intents::{Approve, Factor, Head};
use crate::query::{Read, state};

/// Whether a vote is a confirmation. The node has checked that the voter owns the agent.
pub(crate) fn is_confirmation(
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
