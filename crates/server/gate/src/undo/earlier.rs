//! The earlier undos and rollbacks that keep a write out of a plan, so that none is restored twice.

use ledger::forms::audit::LeafBody;
use ledger::forms::intents::Head;
use ledger::query::{self, Read};
use types::{IntentId, NamespaceId, Phase};

use crate::errors::GateError;
use crate::undo::plan::{Cause, Plan};

/// Why a plan must leave out a write. An open rollback is no obstacle if the plan withdraws it.
pub(super) fn obstacle(
    state: &dyn Read,
    namespace: NamespaceId,
    write: &Head,
    plan: &Plan,
) -> Result<Option<(Cause, String)>, GateError> {
    let (kind, other) = match query::reserving_undo(state, namespace, write.id)? {
        Some(undo) => ("undo", Some(undo)),
        None => ("rollback", write.undone_by),
    };
    let other = other.map(|id| query::head(state, namespace, id)).transpose()?;
    let Some(other @ Head { id, phase, .. }) = other.flatten() else { return Ok(None) };
    if phase == Phase::InDoubt {
        let reason = format!("Its {kind} {id} is in doubt; resolve that, and repeat the undo");
        return Ok(Some((Cause::InDoubt, reason)));
    }
    if other.is_undo() || (!phase.is_terminal() && !plan.withdraws.contains(&id.to_string())) {
        let reason = format!("The open {kind} {id} covers it; let that finish, or cancel it");
        return Ok(Some((Cause::Deferred, reason)));
    }
    Ok(erased_rollback(state, namespace, write)?.map(|id| {
        (Cause::Irreversible, format!("Its rollback {id} has run, but the result has been erased"))
    }))
}

/// A rollback of a write's records that has run and was erased, so that nobody knows what it left.
pub(crate) fn erased_rollback(
    state: &dyn Read,
    namespace: NamespaceId,
    write: &Head,
) -> Result<Option<IntentId>, GateError> {
    if write.undone_by.is_none() || query::preview(state, namespace, write.id)?.is_none() {
        return Ok(None);
    }
    for (leaf, _) in query::trail_of(state, namespace, write, None, usize::MAX)?.entries {
        if let LeafBody::RollbackBegan(id) = leaf.body
            && let Some(head) = query::head(state, namespace, id)?.filter(Head::has_written)
            && query::rolled_back_by(state, namespace, &head)?.is_none()
            && query::is_redacted(state, namespace, &head)?
        {
            return Ok(Some(id));
        }
    }
    Ok(None)
}
