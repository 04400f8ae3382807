//! What keeps an intent from being carried out now, whatever was decided about it.

use types::{AgentStatus, FreezeId, LogTime, NamespaceId, Phase};

use crate::admin::{freeze, settings};
use crate::execution::breaker::breaker;
use crate::intents::turn::before_it;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::rows::Head;
use crate::secrets::waits::waits_for_secret;

/// The default is that nothing holds an intent back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Holdup {
    /// The first that applies: a stopped agent, a freeze, the order, an open circuit breaker, an
    /// unavailable secret.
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
    let is_running = is_running(ledger, namespace, head)?;
    let frozen_by = match is_running {
        true => None,
        false => freeze::covering(ledger, now, namespace, head)?.map(|row| row.id),
    };
    let has_place = matches!(head.phase, Phase::Allowed | Phase::Claimed);
    let reason = match state::agent(ledger, namespace, head.agent)?.map(|agent| agent.status) {
        Some(AgentStatus::Suspended) => Some("submitter_suspended"),
        Some(AgentStatus::Revoked) => Some("submitter_revoked"),
        _ if frozen_by.is_some() => Some("frozen"),
        _ if has_place && before_it(ledger, namespace, head)?.is_some() => Some("not_its_turn"),
        _ if has_place && !is_running => of_destination(ledger, namespace, (head, resource))?,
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

/// What holds back an intent at the destination that serves its resource.
fn of_destination(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    (head, resource): (&Head, &str),
) -> Result<Option<&'static str>, Fault> {
    let Some(serving) = settings::serving(ledger, namespace, resource)? else { return Ok(None) };
    if head.phase == Phase::Allowed && breaker(ledger, namespace, &serving)?.is_some() {
        return Ok(Some("destination_paused"));
    }
    Ok(waits_for_secret(ledger, namespace, &serving.name, head)?.then_some("secret_unavailable"))
}
