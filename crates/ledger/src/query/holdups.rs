//! What keeps an intent from being carried out now, whatever was decided about it.

use types::{AgentStatus, FreezeId, LogTime, NamespaceId, Phase};

use crate::admin::{freeze, settings};
use crate::execution::breaker::breaker;
use crate::intents::turn::before_it;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::rows::Head;

/// The default is that nothing holds an intent back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Holdup {
    /// The first that applies: a stopped agent, a freeze, the order, an open circuit breaker.
    pub reason: Option<&'static str>,
    /// The freeze that covers it.
    pub frozen_by: Option<FreezeId>,
}

/// What holds back an intent for this resource.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn holdup(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    (head, resource): (&Head, &str),
    now: LogTime,
) -> Result<Holdup, Fault> {
    if head.phase.is_terminal() {
        return Ok(Holdup::default());
    }
    let frozen_by = match is_running(ledger, namespace, head)? {
        true => None,
        false => freeze::covering(ledger, now, namespace, head)?.map(|row| row.id),
    };
    let has_place = matches!(head.phase, Phase::Allowed | Phase::Claimed);
    let reason = match state::agent(ledger, namespace, head.agent)?.map(|agent| agent.status) {
        Some(AgentStatus::Suspended) => Some("submitter_suspended"),
        Some(AgentStatus::Revoked) => Some("submitter_revoked"),
        _ if frozen_by.is_some() => Some("frozen"),
        _ if has_place && before_it(ledger, namespace, head)?.is_some() => Some("not_its_turn"),
        _ if head.phase == Phase::Allowed && is_paused(ledger, namespace, resource)? => {
            Some("destination_paused")
        }
        _ => None,
    };
    Ok(Holdup { reason, frozen_by })
}

/// Whether a namespace or the whole cluster has a freeze, also one that has just expired.
///
/// # Errors
/// See [`holdup`].
pub fn has_freezes(ledger: &(impl Read + ?Sized), namespace: NamespaceId) -> Result<bool, Fault> {
    Ok(!freeze::in_force(ledger, NamespaceId::CLUSTER)?.is_empty()
        || !freeze::in_force(ledger, namespace)?.is_empty())
}

/// Whether its execution has started, so that no freeze stops it any more.
fn is_running(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<bool, Fault> {
    let Some(execution) = head.execution.filter(|_| head.phase == Phase::Claimed) else {
        return Ok(false);
    };
    Ok(state::order(ledger, namespace, execution)?.is_some_and(|order| !order.waits()))
}

fn is_paused(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    resource: &str,
) -> Result<bool, Fault> {
    let Some(serving) = settings::serving(ledger, namespace, resource)? else { return Ok(false) };
    Ok(breaker(ledger, namespace, &serving)?.is_some())
}
