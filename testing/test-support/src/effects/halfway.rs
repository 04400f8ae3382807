//! A write of five records that a freeze pauses after the second.

use serde_json::{Value, json};

use super::interfaces::destination;
use crate::api::Api;
use crate::crm::{Crm, Fault};

const RULES: &str = "budgets: [{name: hourly, max: 9, within: 1h}], \
                     idempotency_key: {window_seconds: 3600, key: records}";
pub const BLOCK: &str = "block_when: record.set.score == 0";
const IDS: [&str; 5] = ["a", "b", "c", "d", "e"];

/// Freezes while the second record is in flight, with this fault. Returns the CRM, and the ids of
/// the intent and of the freeze.
pub async fn freeze_halfway(node: &Api, rule: &str, fault: Fault) -> (Crm, String, String) {
    let crm = Crm::start(&IDS.map(|id| json!({ "id": id, "score": 70 }))).await;
    crm.state().faults.insert(2, fault);
    node.admin.send(destination(&crm)).await.unwrap();
    apply(node, rule).await;
    let intent = node.submit("crm.contacts", payload()).await;
    crm.holds_an_answer().await;
    let freeze = json!({ "scope": "resource", "match": "crm.*", "reason": "wrong scores" });
    let freeze = node.admin.put(&["v1", "freezes"], &freeze).await.unwrap().body;
    (crm, intent, freeze["id"].as_str().unwrap().into())
}

/// Sends the answer that [`Fault::Delayed`] withholds, and waits until the write has paused.
pub async fn let_it_pause(node: &Api, crm: &Crm, intent: &str) {
    crm.release();
    assert_eq!(node.in_phase(intent, "in_doubt").await["paused_halfway"], true);
}

pub fn payload() -> Value {
    json!({ "records": IDS.map(|id| json!({ "id": id, "set": { "score": 0 } })) })
}

pub fn policies(rule: &str) -> Value {
    let gates = format!("gates: [{{name: crm, resource: crm.*, policies: [{RULES}, {rule}]}}]");
    json!({ "policies": { "gates": gates } })
}

pub async fn apply(node: &Api, rule: &str) {
    node.admin.put(&["v1", "policies"], &policies(rule)).await.unwrap();
}
