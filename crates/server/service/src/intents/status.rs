//! `view=status`: where an intent stands, for callers that only wait.
//!
//! Invariant: each member has the name and the value that it has in the full view.

use ledger::forms::intents::Head;
use ledger::query::{self, Read};
use types::{Effect, LogTime, NamespaceId};

use crate::response::problem::Problem;
use crate::response::times::iso;

/// Reads neither the trail, nor equal intents, nor a large payload.
///
/// # Errors
/// If state cannot be read.
pub(crate) fn read_status(
    state: &dyn Read,
    namespace: NamespaceId,
    head: &Head,
    waiting_for: Option<api::WaitingFor>,
    now: LogTime,
) -> Result<api::IntentStatus, Problem> {
    let holdup = query::holdup(state, namespace, head, now)?;
    Ok(api::IntentStatus {
        id: head.id.to_string(),
        status: head.phase.status().into(),
        phase: head.phase.name().into(),
        revision: head.revision,
        expires_at: iso(head.expires_at),
        waiting_for,
        held_back: holdup.reason.map(Into::into),
        frozen_by: holdup.frozen_by.map(|id| id.to_string()),
        execution_id: head.execution.map(|id| id.to_string()),
        effect: head.effect.map(Effect::name).map(Into::into),
    })
}
