//! Stopping a write that is paused halfway.
//!
//! Invariant: it fails with a partial effect, so it keeps its budgets and its dedup windows. Its
//! account becomes its report, so an undo restores exactly the records that it sent.

use alloc::boxed::Box;

use types::{Digest, Effect as Done, Phase};

use crate::decide::transition::Transition;
use crate::forms::execution::{OrderEvent, OrderReport, OrderRow, OrderStatus, Resolved};
use crate::forms::intents::Decided;
use crate::forms::{Effect, Event, Reply};

/// Ends the write of a [paused order](crate::query::paused_order).
pub(crate) fn stop(order: OrderRow, decided: Decided) -> Transition {
    let (intent, phase, result) = (order.intent, Phase::Failed, order.account.clone());
    let digest = Digest::of_parts(&[result.as_deref().unwrap_or_default().as_bytes()]);
    let report = OrderReport { at: decided.at, executed_at: None, result, digest, states: None };
    let order = Box::new(OrderRow { status: OrderStatus::Failed, report: Some(report), ..order });
    Transition {
        reply: Reply::Ended { intent, phase, reason: decided.reason.clone() },
        events: alloc::vec![
            Event::Order(OrderEvent::AccountGiven { order }),
            Event::Resolved(Resolved { intent, phase, effect: Some(Done::Partial), decided }),
        ],
        effects: alloc::vec![Effect::PhaseChanged(intent)],
    }
}
