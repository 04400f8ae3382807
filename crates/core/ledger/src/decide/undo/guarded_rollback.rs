//! Rollbacks of guarded calls: the caller made the write, and a worker restores the earlier state.
//!
//! Invariant: only a worker that asks for such rollbacks gets one. A resource runs one at a time,
//! and a call has at most one that may have had an effect.

use types::{Effect, NamespaceId, Outcome, Phase, Proposal, Reason, Role};

use crate::forms::intents::Head;
use crate::forms::{Fault, Refusal, Stop};
use crate::query::undo::rollbacks::{kept_states, restored_by, running};
use crate::query::{Read, state};

/// Whether the intent is a guarded call whose states were kept.
///
/// # Errors
/// Refused if an earlier rollback of such a call is open, or may have had an effect.
pub(crate) fn check(ledger: &impl Read, namespace: NamespaceId, head: &Head) -> Result<bool, Stop> {
    if kept_states(ledger, namespace, head)?.is_none() {
        return Ok(false);
    }
    let Some(by) = head.undone_by else { return Ok(true) };
    let earlier = state::expect_head(ledger, namespace, by)?;
    match (earlier.phase, earlier.effect) {
        (Phase::Blocked | Phase::Rejected | Phase::Cancelled | Phase::Expired, _)
        | (Phase::Failed, Some(Effect::None)) => Ok(true),
        _ => Err(Refusal::RolledBack { id: head.id, by }.into()),
    }
}

/// Adds advice to the reasons that block a guarded rollback. A rule that was added to stop a wrong
/// call also matches the rollback of that call.
pub fn explain_blocked_rollback(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    proposal: &Proposal,
    reasons: &mut [Reason],
) -> Result<(), Fault> {
    for reason in reasons.iter_mut().filter(|reason| reason.outcome == Outcome::Block) {
        if restored_by(ledger, namespace, proposal)?.is_some() {
            reason.message.push_str(
                " (Rules see the arguments of the call that is rolled back. To exempt rollbacks, \
                 add `!rollback` to the rule's condition or to its gate's `when`.)",
            );
        }
    }
    Ok(())
}

/// Checks the claim of an allowed intent. `restores` says whether it asks for a guarded rollback.
///
/// # Errors
/// Refused if the intent is of the other kind, and while another rollback of its resource runs.
pub(crate) fn check_claim(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
    role: Role,
    restores: bool,
) -> Result<(), Stop> {
    let content = state::shared_content(ledger, namespace, head)?;
    match (restored_by(ledger, namespace, &content.proposal)?.is_some(), restores) {
        (false, false) => Ok(()),
        (false, true) => Err(Refusal::NotAllowed { id: head.id, phase: head.phase }.into()),
        (true, false) => {
            let needed = "a worker that claims the rollbacks of this function".into();
            Err(Refusal::Role { role, needed }.into())
        }
        (true, true) => match running(ledger, namespace, head)? {
            Some(first) => Err(Refusal::WindowHeld { id: head.id, first }.into()),
            None => Ok(()),
        },
    }
}
