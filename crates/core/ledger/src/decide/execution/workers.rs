//! Workers: they claim allowed intents that the gate does not run itself, and hold each by a lease.
//!
//! Invariant: a claim hands out nothing that a request by its id would be refused. A lease expires
//! as an order does: the intent is in doubt, and the token may still report once.

use alloc::vec::Vec;

use types::{LogTime, NamespaceId, Phase, Role, Stamp};

use crate::decide::access::credential::principal_who;
use crate::decide::execution::orders::{hand_out, reporter};
use crate::decide::transition::Transition;
use crate::forms::execution::{ClaimOrder, Heartbeat, Lease, OrderEvent, OrderRow};
use crate::forms::intents::Head;
use crate::forms::{Envelope, Event, Fault, Refusal, Reply, Stop, elsewhere};
use crate::query::execution::claims::{check_time, open_claims};
use crate::query::execution::workers::is_among;
use crate::query::{Read, state};

/// Hands an allowed intent to the worker that found it.
///
/// # Errors
/// Refused for others than workers and admins, for destinations that they are not registered for,
/// for what a connector runs, and wherever asking for the order would be.
pub(crate) fn claim_order(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ClaimOrder,
) -> Result<Transition, Stop> {
    let (namespace, id) = (envelope.namespace, command.issue.intent);
    let (worker, _) =
        principal_who(ledger, envelope, stamp.time, Role::may_work, "worker or admin")?;
    let head = state::head(ledger, namespace, id)?.ok_or(Refusal::UnknownIntent { id })?;
    if !is_among(&worker.allowed_destinations, &state::resource(ledger, namespace, &head)?) {
        let needed = "a worker that is registered for the destination".into();
        return Err(Refusal::Role { role: worker.role, needed }.into());
    }
    let lease = Lease::starting(stamp.time, command.lease_ms);
    hand_out(ledger, stamp, namespace, &worker, &head, &command.issue, Some(lease))
}

/// Renews a lease. The holder of an order without one only learns that it still runs.
///
/// # Errors
/// Refused for who may not report, and once the order has ended: its worker must stop.
pub(crate) fn heartbeat(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &Heartbeat,
) -> Result<Transition, Stop> {
    let id = command.execution;
    let found = state::find_order(ledger, id)?;
    let (namespace, order) = found.ok_or(Refusal::UnknownExecution { id })?;
    let head = state::expect_head(ledger, namespace, order.intent)?;
    reporter(ledger, stamp, envelope, command.token, namespace, &order, &head)?;
    if order.executor.is_some() {
        return Err(Refusal::RunByGate { id }.into());
    }
    if let Some(phase) = over(stamp, &head, &order) {
        return Err(Refusal::OrderOver { id, phase }.into());
    }
    Ok(renewed(stamp, namespace, order))
}

/// The phase of an intent whose order has ended; also where no tick has recorded that yet.
fn over(stamp: Stamp, head: &Head, order: &OrderRow) -> Option<Phase> {
    if head.phase != Phase::Claimed || head.execution != Some(order.id) {
        return Some(head.phase);
    }
    (stamp.time >= order.expires_at).then_some(Phase::InDoubt)
}

fn renewed(stamp: Stamp, namespace: NamespaceId, order: OrderRow) -> Transition {
    let ends_at = order.lease.map_or(order.expires_at, |lease| lease.ends_after(stamp.time));
    let changed = ends_at != order.expires_at;
    let order = alloc::boxed::Box::new(OrderRow { expires_at: ends_at, ..order });
    let mut done = Transition::reply(Reply::Order(order.clone()));
    if changed {
        done.events.push(elsewhere(namespace, Event::Order(OrderEvent::LeaseRenewed { order })));
    }
    done
}

/// Puts the orders on the schedule whose check was due `at`, and which are still open.
pub(crate) fn check_early_claims(
    ledger: &impl Read,
    at: LogTime,
    now: LogTime,
) -> Result<Vec<Event>, Fault> {
    let due = open_claims(ledger)?.into_iter().filter(|(_, order)| check_time(order) == at);
    let events = due.map(|(namespace, order)| {
        let ends_at = order.expires_at.max(now);
        elsewhere(
            namespace,
            Event::Order(OrderEvent::LeaseContinued { execution: order.id, ends_at }),
        )
    });
    Ok(events.collect())
}
