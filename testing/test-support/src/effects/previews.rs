//! Approvals and rollbacks by people who have seen a preview.

use client::{Client, Decision};
use serde_json::{Value, json};

use crate::api::eventually;
use crate::effects::databases::{rows, succeeded};

/// The diff of an intent in some revision, once its target was read for that.
pub async fn diff(client: &Client, id: &str, revision: u64) -> Value {
    eventually("the target was read", || async {
        let diff = client.get(&["v1", "intents", id, "diff"]).await.ok()?.body;
        (diff["state"] == "observed" && diff["revision"] == revision).then_some(diff)
    })
    .await
}

pub async fn approve(client: &Client, id: &str, diff: &Value) {
    let digest = diff["approval_digest"].as_str().map(str::to_owned);
    client.approve(id, &Decision { digest, ..Decision::default() }).await.unwrap();
}

/// Rolls an intent back: the first of two people requests it, the other one approves. Returns the
/// rollback, and the fields that it reports as left.
pub async fn undone([asks, approves]: &[Client; 2], id: &str) -> (String, Value) {
    let reason = json!({ "reason": "blanked good values" });
    let undo = asks.post(&["v1", "intents", id, "rollback"], &reason).await.unwrap();
    let undo = undo.text("intentId").unwrap().to_owned();
    let seen = diff(approves, &undo, 1).await;
    approve(approves, &undo, &seen).await;
    let trail = succeeded(approves, &undo).await;
    let left = trail.last().unwrap()["metadata"]["result"]["left"].clone();
    (undo, left)
}

/// The report of a rollback that has left the phone of one record, and nothing else.
pub fn left_phone(id: &str) -> Value {
    json!({ "count": 1, "fields": [{ "id": id, "field": "phone" }] })
}

/// The rows, one of them with another phone.
pub fn with_phone(rows: &[Value], id: &str, phone: &str) -> Vec<Value> {
    let mut rows = rows.to_vec();
    rows.iter_mut().find(|row| row["id"] == id).unwrap()["phone"] = json!(phone);
    rows
}

/// The rows of the table without the count of their writes.
pub async fn without_writes(database: &tokio_postgres::Client) -> Vec<Value> {
    let mut rows = rows(database).await;
    for row in &mut rows {
        row.as_object_mut().unwrap().remove("writes");
    }
    rows
}
