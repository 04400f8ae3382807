//! Payments, whose rules look up an order in a system that is often down.
//!
//! Promise: no payment is made that its order forbids, or to another payee than was approved, and
//! every payment is decided once the orders can be read again.

use std::collections::BTreeSet;

use faulty_target::{CallPlan, Ending};
use serde_json::{Value, json};

use super::{Client, PAYMENT, POLL_EVERY, Shop, notifications, plan_call, submitted, text};
use crate::cluster::now;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Order {
    /// Policy allows its payment.
    Safe,
    /// Policy blocks its payment.
    Banned,
    /// A reviewer approves its payment.
    Risky,
    /// The same, but its payee changes after the look-up that the reviewer sees.
    Diverted,
}

/// A payment that has ended.
#[derive(Debug)]
pub(super) struct Payment {
    intent: String,
    order: Order,
    phase: String,
    /// How often the reviewer has decided it.
    decisions: u64,
}

/// The orders are down for two seconds out of seven.
pub(super) fn plan_read() -> CallPlan {
    match now().as_secs() % 7 {
        0 | 1 => CallPlan { ends: Ending::Refused, ..CallPlan::WELL },
        _ => plan_call(),
    }
}

/// Submits one payment after the other, each for a new order, and follows it to its end.
pub(super) async fn run(client: Client<'_>, number: u64) {
    let mut turn = 0;
    while !client.cluster.is_over() {
        turn += 1;
        let (order, risk) = match (number + turn) % 4 {
            0 => (Order::Safe, "low"),
            1 => (Order::Banned, "banned"),
            2 => (Order::Risky, "high"),
            _ => (Order::Diverted, "high"),
        };
        let name = format!("order{number}-{turn}");
        client.shop.orders.edit(&name, "risk", risk);
        client.shop.orders.edit(&name, "payee", "first");
        let body = json!({ "resource": PAYMENT, "payload": { "order": name } });
        let answer = client.succeed(client.agent, "/v1/intents", &name, &body).await;
        let payment = follow(client, text(&answer, "intentId"), &name, order).await;
        tracing::info!(?payment, "a payment has ended");
        client.shop.payments.borrow_mut().push(payment);
        tokio::time::sleep(POLL_EVERY).await;
    }
}

async fn follow(client: Client<'_>, id: &str, name: &str, order: Order) -> Payment {
    let (mut decisions, mut was_approved) = (0, false);
    loop {
        let intent = client.intent(id).await;
        let phase = text(&intent, "phase");
        if !matches!(phase, "held" | "allowed" | "claimed") {
            let is_stopped = order == Order::Diverted && was_approved;
            client.cluster.count(|counts| counts.shop.changed_pins += u64::from(is_stopped));
            return Payment { intent: id.to_owned(), order, phase: phase.to_owned(), decisions };
        }
        let needs_review = matches!(order, Order::Risky | Order::Diverted);
        if needs_review && intent["waiting_for"]["kind"] == "people" {
            if decisions == 0 {
                notifications::register(client, id).await;
                if order == Order::Diverted {
                    client.shop.orders.edit(name, "payee", "second");
                }
            }
            let approves = order == Order::Risky || decisions == 0;
            let path = format!("/v1/intents/{id}/{}", if approves { "approve" } else { "reject" });
            let body = json!({ "reason": name, "digest": intent["approval_digest"] });
            decisions += 1;
            let key = format!("{name}-{decisions}");
            let answer = client.post(client.reviewer, &path, &key, &body).await;
            // 409: it has changed since it was read.
            assert!(matches!(answer.status, 200 | 409), "POST {path} got {answer:?}");
            was_approved |= approves && answer.status == 200;
        }
        client.wait_for_intent(&intent).await;
    }
}

/// Every payment has ended as its order demands, and was made at most once.
pub(super) fn check(shop: &Shop, entries: &[Value]) -> Result<(), String> {
    let (payments, effects) = (shop.payments.borrow(), shop.books.effects());
    let answered: BTreeSet<&str> = payments.iter().map(|it| it.intent.as_str()).collect();
    if let Some(id) = submitted(entries, PAYMENT).symmetric_difference(&answered).next() {
        return Err(format!("the payment {id} is lost, or was never answered"));
    }
    for payment in payments.iter() {
        let made = effects.iter().filter(|effect| effect.intent == payment.intent).count();
        let is_right = match (payment.order, payment.phase.as_str()) {
            (Order::Banned, "blocked") | (Order::Diverted, "rejected") => made == 0,
            (Order::Banned | Order::Diverted, _) => false,
            (Order::Risky, _) if payment.decisions == 0 => false,
            (_, "succeeded") => made == 1,
            (_, "failed") => made == 0,
            (_, "in_doubt") => made <= 1,
            _ => false,
        };
        if !is_right {
            return Err(format!("{payment:?} was made {made} times"));
        }
    }
    Ok(())
}
