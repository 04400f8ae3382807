//! Another order for a caller's write that is in doubt, if the write's target recognises a repeat.
//!
//! The write keeps its approvals and its bookings, and is not judged again. Its intent may have
//! passed its expiry, which limits only the first attempt.
//! Invariant: all orders of an intent have the same holder and the same target key.

use alloc::boxed::Box;

use types::Stamp;

use crate::decide::transition::Transition;
use crate::forms::access::AgentRow;
use crate::forms::execution::{OrderEvent, OrderRow};
use crate::forms::intents::Head;
use crate::forms::{Effect, Event, Refusal, Reply, Stop};
use crate::query::access::submitter_acts;
use crate::query::{Read, freezes, state};

/// Orders for one intent.
const ATTEMPTS_MAX: u32 = 32;

/// Issues `order` for an intent in doubt, up to `within_ms` after the intent's first order.
///
/// # Errors
/// Refused for another caller or key, after that time, after a restore, under a freeze, and while
/// the intent's agent is suspended or revoked.
pub(super) fn issue(
    ledger: &impl Read,
    stamp: Stamp,
    caller: &AgentRow,
    head: &Head,
    order: OrderRow,
    within_ms: u64,
) -> Result<Transition, Stop> {
    let not_allowed = Refusal::NotAllowed { id: head.id, phase: head.phase };
    let found = head.execution.map(|id| state::find_order(ledger, id)).transpose()?;
    let Some((namespace, last)) = found.flatten() else { return Err(not_allowed.into()) };
    let first_at = last.first_at.unwrap_or(last.issued_at);
    let is_same = last.issued_to == caller.id
        && last.target_key.is_some()
        && last.target_key == order.target_key;
    // A restore may have lost a person's decision, and the write that replaced this one.
    let unknown_until = state::cluster(ledger)?.and_then(|row| row.unknown_until);
    let is_in_time = unknown_until < Some(first_at) && stamp.time < first_at.plus_ms(within_ms);
    if !is_same || !is_in_time || head.attempts >= ATTEMPTS_MAX {
        return Err(not_allowed.into());
    }
    submitter_acts(ledger, namespace, head)?;
    freezes::not_frozen(ledger, stamp.time, namespace, head)?;
    if state::find_order(ledger, order.id)?.is_some() {
        return Ok(Transition::reply(Reply::IdTaken));
    }
    let order = Box::new(OrderRow { first_at: Some(first_at), ..order });
    let issued = OrderEvent::OrderIssued { order: order.clone(), name: caller.name.clone() };
    Ok(Transition {
        reply: Reply::Order(order),
        events: alloc::vec![Event::Order(issued)],
        effects: alloc::vec![Effect::PhaseChanged(head.id)],
    })
}
