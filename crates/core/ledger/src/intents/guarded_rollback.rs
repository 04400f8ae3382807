//! Rollbacks of guarded calls: the caller made the write, and a worker restores the earlier state.
//!
//! Invariant: only a worker that asks for such rollbacks gets one. A resource runs one at a time,
//! and a call has at most one that may have had an effect.

use types::codec::encode;
use types::{Digest, Effect, IntentId, NamespaceId, Outcome, Phase, Proposal, Reason, Role};

use crate::intents::turn;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::record::Recorder;
use crate::reply::Refusal;
use crate::rows::Head;
use crate::rows::order::KeptStates;
use crate::table;
use crate::transition::Stop;

/// The mode of the claims that ask for rollbacks of guarded calls.
pub const RESTORE_MODE: &str = "restore";

/// The states that were reported with a write, unless they were erased.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn kept_states(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<KeptStates>, Fault> {
    let Some(id) = head.execution else { return Ok(None) };
    let order = state::order(ledger, namespace, id)?;
    Ok(order.and_then(|order| order.report?.states).map(|states| *states))
}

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

/// The states of the guarded call that an open intent rolls back, if it does. They cannot be erased
/// or archived before the rollback has ended.
pub(crate) fn restored_by(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    proposal: &Proposal,
) -> Result<Option<KeptStates>, Fault> {
    let Some(call) = proposal.undoes else { return Ok(None) };
    state::head(ledger, namespace, call)?
        .map_or(Ok(None), |call| kept_states(ledger, namespace, &call))
}

/// Adds advice to the reasons that block a guarded rollback. A rule that was added to stop a wrong
/// call also matches the rollback of that call.
///
/// # Errors
/// [`Fault`] if state cannot be read.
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

/// The rollback that a worker is running for this intent's resource. The gate cannot know which
/// calls share a state, so it does not let any two compare and restore at the same time.
pub(crate) fn running(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<IntentId>, Fault> {
    let key = turn_key(&state::shared_content(ledger, namespace, head)?.proposal);
    let Some(last) = turn::running(ledger, namespace, &key)? else { return Ok(None) };
    let head = state::head(ledger, namespace, last)?;
    Ok(head.is_some_and(|head| head.phase == Phase::Claimed).then_some(last))
}

impl<R: Read> Recorder<R> {
    /// Records a claimed intent as the latest guarded rollback of its resource, if it is one.
    pub(crate) fn begin_restore(
        &mut self,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<(), Fault> {
        let content = state::shared_content(&self.ledger, namespace, head)?;
        if restored_by(&self.ledger, namespace, &content.proposal)?.is_some() {
            let key = table::turn_taken(namespace, &turn_key(&content.proposal));
            self.ledger.put(key, encode(&head.id));
        }
        Ok(())
    }
}

fn turn_key(proposal: &Proposal) -> Digest {
    Digest::of_parts(&[b"guarded rollback", proposal.destination.as_bytes()])
}
