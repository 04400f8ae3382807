//! Whether the write of an intent has been undone, and what a guarded call keeps for its rollback.

use alloc::vec::Vec;

use types::{Digest, Effect, IntentId, NamespaceId, Phase, Proposal};

use crate::forms::Fault;
use crate::forms::audit::LeafBody;
use crate::forms::execution::KeptStates;
use crate::forms::intents::Head;
use crate::query::audit::trail::trail_of;
use crate::query::execution::holdups;
use crate::query::read::Read;
use crate::query::state;
use crate::query::undo::undos::undos_of;

/// The audit entries of an intent that are read at a time.
const TRAIL_PAGE: usize = 1_000;

/// The newest rollback that may have changed an intent's write, and was not rolled back itself.
/// If there is none, an undo that may have done so before the cluster was restored.
pub fn undone_by(
    ledger: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<IntentId>, Fault> {
    let rollback = started_rollback(ledger, namespace, head)?;
    if rollback.is_some() || !head.has_written() {
        return Ok(rollback);
    }
    for id in undos_of(ledger, namespace, head.id)? {
        if let Some(undo) = state::head(ledger, namespace, id)?
            && may_have_lost_steps(ledger, namespace, &undo)?
        {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

/// Whether an undo may have run steps that this cluster has no record of. Only a restore puts an
/// undo in doubt, and only a reviewer can then say that it had no effect.
pub fn may_have_lost_steps(
    ledger: &dyn Read,
    namespace: NamespaceId,
    undo: &Head,
) -> Result<bool, Fault> {
    Ok(match undo.phase {
        Phase::InDoubt => true,
        Phase::Succeeded | Phase::Failed if undo.effect != Some(Effect::None) => {
            let trail = trail_of(ledger, namespace, undo, None, usize::MAX)?;
            trail.entries.iter().any(|(leaf, _)| matches!(leaf.body, LeafBody::Resolved { .. }))
        }
        _ => false,
    })
}

/// The newest rollback of an intent, if it has succeeded and was not rolled back itself.
pub fn succeeded_rollback(
    ledger: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<IntentId>, Fault> {
    let Some(id) = rolled_back_by(ledger, namespace, head)? else { return Ok(None) };
    let rollback = state::head(ledger, namespace, id)?;
    Ok(rollback.filter(|by| by.phase == Phase::Succeeded).map(|by| by.id))
}

/// Every rollback of an intent that was ever requested, oldest first. Below feature level 17, only
/// its audit trail records them.
pub fn rollbacks_of(
    ledger: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Vec<IntentId>, Fault> {
    let Some(newest) = head.undone_by else { return Ok(Vec::new()) };
    if let Some(recorded) = &head.rollbacks {
        return Ok(recorded.clone());
    }
    let (mut rollbacks, mut after) = (Vec::new(), None);
    loop {
        let page = trail_of(ledger, namespace, head, after, TRAIL_PAGE)?;
        rollbacks.extend(page.entries.iter().filter_map(|(leaf, _)| match leaf.body {
            LeafBody::RollbackBegan(rollback) => Some(rollback),
            _ => None,
        }));
        after = page.next;
        if after.is_none() {
            rollbacks.retain(|id| *id != newest);
            rollbacks.push(newest);
            return Ok(rollbacks);
        }
    }
}

fn started_rollback(
    ledger: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<IntentId>, Fault> {
    for id in rollbacks_of(ledger, namespace, head)?.into_iter().rev() {
        let Some(rollback) = state::head(ledger, namespace, id)? else { continue };
        let may_have_written = match rollback.phase {
            Phase::Claimed | Phase::InDoubt | Phase::Succeeded => true,
            Phase::Failed => rollback.effect != Some(Effect::None),
            _ => false,
        };
        if may_have_written && succeeded_rollback(ledger, namespace, &rollback)?.is_none() {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

/// The rollback of an intent that is under way, or has succeeded.
pub fn rolled_back_by(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<IntentId>, Fault> {
    let Some(id) = head.undone_by else { return Ok(None) };
    let rollback = state::expect_head(ledger, namespace, id)?;
    let undone = rollback.phase == Phase::Succeeded
        && match rollback.undone_by {
            // A rollback that was rolled back itself does not count.
            Some(next) => state::expect_head(ledger, namespace, next)?.phase == Phase::Succeeded,
            None => false,
        };
    let alive = !rollback.phase.is_terminal() || rollback.phase == Phase::Succeeded;
    Ok((alive && !undone).then_some(id))
}

/// The states that were reported with a write, unless they were erased.
pub fn kept_states(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<KeptStates>, Fault> {
    let Some(id) = head.execution else { return Ok(None) };
    let order = state::order(ledger, namespace, id)?;
    Ok(order.and_then(|order| order.report?.states).map(|states| *states))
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

/// The rollback that a worker is running for this intent's resource. The gate cannot know which
/// calls share a state, so it does not let any two compare and restore at the same time.
pub(crate) fn running(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<IntentId>, Fault> {
    let key = turn_key(&state::shared_content(ledger, namespace, head)?.proposal);
    let Some(last) = holdups::running(ledger, namespace, &key)? else { return Ok(None) };
    let head = state::head(ledger, namespace, last)?;
    Ok(head.is_some_and(|head| head.phase == Phase::Claimed).then_some(last))
}

pub(crate) fn turn_key(proposal: &Proposal) -> Digest {
    Digest::of_parts(&[b"guarded rollback", proposal.destination.as_bytes()])
}
