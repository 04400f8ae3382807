//! What keeps an intent from being carried out now, whatever was decided about it.

use alloc::string::String;
use alloc::vec::Vec;

use types::codec::decode;
use types::{
    AgentStatus, Destination, Digest, Feature, FreezeId, IntentId, LogTime, NamespaceId, Phase,
};

use crate::forms::Fault;
use crate::forms::execution::BreakerRow;
use crate::forms::intents::Head;
use crate::forms::table::{self, Table};
use crate::query::read::{Direction, Read};
use crate::query::retries::waits_for_lookup;
use crate::query::secrets::waits_for_secret;
use crate::query::state::{self, go_on, settings_head};
use crate::query::undo::undos::is_under_way;
use crate::query::{freezes, outward};

/// The default is that nothing holds an intent back.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Holdup {
    /// The first that applies: a stopped agent, a freeze, the order, an unavailable look-up, an
    /// open circuit breaker, an unavailable secret.
    pub reason: Option<&'static str>,
    /// The freeze that covers it.
    pub frozen_by: Option<FreezeId>,
}

/// What holds back an intent.
pub fn holdup(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
    now: LogTime,
) -> Result<Holdup, Fault> {
    if head.phase.is_terminal() {
        return Ok(Holdup::default());
    }
    let is_running = is_running(ledger, namespace, head)?;
    let frozen_by = match is_running {
        true => None,
        false => freezes::covering(ledger, now, namespace, head)?.map(|row| row.id),
    };
    let has_place = matches!(head.phase, Phase::Allowed | Phase::Claimed);
    let reason = match state::agent(ledger, namespace, head.agent)?.map(|agent| agent.status) {
        Some(AgentStatus::Suspended) => Some("submitter_suspended"),
        Some(AgentStatus::Revoked) => Some("submitter_revoked"),
        _ if frozen_by.is_some() => Some("frozen"),
        _ if has_place && before_it(ledger, namespace, head)?.is_some() => Some("not_its_turn"),
        _ if waits_for_lookup(ledger, head)? => Some("lookup_unavailable"),
        _ if !is_running && is_under_way(ledger, namespace, head)? => {
            of_destination(ledger, namespace, head)?
        }
        _ => None,
    };
    Ok(Holdup { reason, frozen_by })
}

/// Whether a namespace or the whole cluster has a freeze, also one that has just expired.
pub fn has_freezes(ledger: &(impl Read + ?Sized), namespace: NamespaceId) -> Result<bool, Fault> {
    Ok(!freezes::in_force(ledger, NamespaceId::CLUSTER)?.is_empty()
        || !freezes::in_force(ledger, namespace)?.is_empty())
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
    head: &Head,
) -> Result<Option<&'static str>, Fault> {
    let Some(serving) = outward::serving_intent(ledger, namespace, head)? else { return Ok(None) };
    if head.phase != Phase::Claimed && breaker(ledger, namespace, &serving)?.is_some() {
        return Ok(Some("destination_paused"));
    }
    Ok(waits_for_secret(ledger, namespace, &serving.name, head)?.then_some("secret_unavailable"))
}

/// The intent that must run before this one; `None` if it is its turn.
pub fn before_it(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<IntentId>, Fault> {
    let Some(key) = head.order_key else { return Ok(None) };
    let other = |id: &IntentId| *id != head.id;
    if let Some(running) = running(ledger, namespace, &key)? {
        return Ok(Some(running).filter(other));
    }
    let (from, to) = (table::turn(namespace, &key, None), table::turn_end(namespace, &key));
    let mut first = None;
    ledger.scan(&from, &to, Direction::Ascending, &mut |_, bytes| {
        first = Some(decode::<IntentId>(bytes, "turn"));
        go_on(false)
    })?;
    // The list has only intents that run without a request.
    match first.transpose()?.filter(|_| head.runs_by.is_some()) {
        Some(first) if first == head.id => later_in_doubt(ledger, namespace, head),
        first => Ok(first),
    }
}

/// A later intent of the same key that a restore has put in doubt. It may have overtaken this one
/// while that was held.
fn later_in_doubt(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<IntentId>, Fault> {
    let restored_at = state::cluster(ledger)?.and_then(|row| row.unknown_until);
    if restored_at.is_none_or(|at| at < head.submitted_at)
        || head.phase != Phase::Allowed
        || !state::has_feature(ledger, Feature::RestoredQueues)?
    {
        return Ok(None);
    }
    let place = |id| table::intent_by_phase(namespace, table::phase_byte(Phase::InDoubt), id);
    let (from, to, mut in_doubt) = (place(IntentId(0)), place(IntentId(u64::MAX)), Vec::new());
    ledger.scan(&from, &to, Direction::Ascending, &mut |key, _| {
        in_doubt.extend(table::last_u64(key).map(IntentId));
        go_on(true)
    })?;
    for id in in_doubt {
        let other = state::head(ledger, namespace, id)?;
        if other.is_some_and(|other| other.order_key == head.order_key) {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

/// The intent that has the turn of a key.
pub(crate) fn running(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    key: &Digest,
) -> Result<Option<IntentId>, Fault> {
    match ledger.get(&table::turn_taken(namespace, key))? {
        Some(bytes) => Ok(Some(decode(&bytes, "turn")?)),
        None => Ok(None),
    }
}

/// The breaker of a destination, if it is open for its present document.
pub fn breaker(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    destination: &Destination,
) -> Result<Option<BreakerRow>, Fault> {
    let row = breaker_row(ledger, namespace, &destination.name)?;
    Ok(row.filter(|row| row.document == destination.digest))
}

/// The open circuit breakers of a namespace, each with the name of its destination.
pub fn paused_destinations(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Vec<(String, BreakerRow)>, Fault> {
    let prefix = table::prefix(namespace, Table::Breakers);
    let mut has_any = false;
    ledger.scan(&prefix, &table::end_of(&prefix), Direction::Ascending, &mut |_, _| {
        has_any = true;
        go_on(false)
    })?;
    let head = if has_any { settings_head(ledger, namespace)?.destinations } else { None };
    let Some(head) = head else { return Ok(Vec::new()) };
    let mut paused = Vec::new();
    for destination in ledger.destinations(namespace, head.version)?.iter() {
        // A row may belong to a document that is not in force any more.
        let row = breaker(ledger, namespace, destination)?;
        paused.extend(row.map(|row| (destination.name.clone(), row)));
    }
    Ok(paused)
}

pub(crate) fn breaker_row(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    destination: &str,
) -> Result<Option<BreakerRow>, Fault> {
    match ledger.get(&table::breaker(namespace, destination))? {
        Some(bytes) => Ok(Some(decode(&bytes, "breaker")?)),
        None => Ok(None),
    }
}
