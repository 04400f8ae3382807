//! Notifications of payments, to a channel and to the webhooks that their agent registers.
//!
//! Promise: every hold and every decision is announced at least once, and nothing is announced that
//! the audit log lacks.

use std::collections::{BTreeMap, BTreeSet};

use faulty_target::{CallPlan, Ending};
use rand::RngExt as _;
use serde_json::{Value, json};

use super::{Client, HOST, PAYMENT, POLL_EVERY, RECEIVER_PORT, Shop, submitted, text};
use crate::judge::rows;
use crate::workload::checkpoint;

/// Only first attempts fail, because a run ends before the gate would make a fourth.
pub(super) fn plan_delivery(content: &str) -> CallPlan {
    let body: Value = serde_json::from_str(content).unwrap_or_default();
    match rand::rng().random_range(0..6_u32) {
        0 if body["attempt"] == 1 => CallPlan { ends: Ending::Refused, ..CallPlan::WELL },
        1 if body["attempt"] == 1 => CallPlan { ends: Ending::ReplyLost, ..CallPlan::WELL },
        _ => CallPlan::WELL,
    }
}

/// Asks for the decisions of an intent at the same receiver as the channel's.
pub(super) async fn register(client: Client<'_>, id: &str) {
    let body = json!({ "intentId": id, "url": format!("http://{HOST}:{RECEIVER_PORT}/plain") });
    client.succeed(client.agent, "/v1/webhooks/register", id, &body).await;
}

/// Waits until the receiver has everything that the audit log calls for.
pub(super) async fn await_all(client: Client<'_>) {
    let admin = client.cluster.admin_key.reveal();
    let read_log = async |node: u64| {
        // The node has applied every entry once it has answered this.
        checkpoint(node, admin, "linearizable").await?;
        rows(node, admin, "/v1/audit/entries", "entries", "after").await
    };
    loop {
        // The log is long, so it is read seldom.
        tokio::time::sleep(10 * POLL_EVERY).await;
        let node = client.cluster.nodes()[0];
        match read_log(node).await.map(|entries| check(client.shop, &entries)) {
            Some(Ok(_)) => return,
            Some(Err(what)) => client.wait(&what).await,
            None => client.wait("the audit log cannot be read").await,
        }
    }
}

/// Compares the deliveries with the audit log. Returns their number, without repeats.
pub(super) fn check(shop: &Shop, entries: &[Value]) -> Result<u64, String> {
    let parse = |content: &str| serde_json::from_str::<Value>(content).unwrap_or_default();
    let bodies: Vec<Value> = shop.receiver.effects().iter().map(|it| parse(&it.content)).collect();
    let mut deliveries = BTreeMap::new();
    for body in &bodies {
        let (id, subject) =
            (text(body, "deliveryId"), (text(body, "intentId"), text(body, "event")));
        if let Some(other) = deliveries.insert(id, subject).filter(|other| *other != subject) {
            return Err(format!("{id} announced {other:?}, and then {subject:?}"));
        }
    }
    let mut missing = due(entries);
    for (id, subject) in &deliveries {
        match missing.get_mut(subject) {
            Some(count) if *count > 0 => *count -= 1,
            _ => return Err(format!("{id} announced {subject:?}, which the audit log lacks")),
        }
    }
    if let Some((subject, _)) = missing.iter().find(|(_, count)| **count > 0) {
        return Err(format!("{subject:?} has not been announced"));
    }
    for entry in entries.iter().filter(|entry| entry["event_type"] == "webhook_delivered") {
        let id = text(&entry["metadata"], "deliveryId");
        if !deliveries.contains_key(id) {
            return Err(format!("{id} is recorded as delivered, and has not arrived"));
        }
    }
    Ok(deliveries.len() as u64)
}

/// How many deliveries the audit log calls for, by intent and event.
fn due(entries: &[Value]) -> BTreeMap<(&str, &str), u64> {
    let payments = submitted(entries, PAYMENT);
    let (mut counts, mut with_webhook) = (BTreeMap::new(), BTreeSet::new());
    for entry in entries.iter().filter(|entry| payments.contains(text(entry, "intent_id"))) {
        let (intent, metadata) = (text(entry, "intent_id"), &entry["metadata"]);
        let event = match text(entry, "event_type") {
            "intent_submitted" if metadata["phase"] == "held" => "held",
            "lookups_retried" | "policy_changed" if metadata["outcome"] == "hold" => "held",
            "approved" => "approved",
            "rejected" | "intent_blocked" => "rejected",
            "webhook_registered" => {
                with_webhook.insert(intent);
                continue;
            }
            _ => continue,
        };
        let is_for_webhook = event != "held" && with_webhook.contains(intent);
        *counts.entry((intent, event)).or_insert(0) += 1 + u64::from(is_for_webhook);
    }
    counts
}
