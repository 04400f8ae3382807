//! Changes of the stock, each of which is reversed by an undo or a rollback.
//!
//! Promise: every record is restored exactly once, unless somebody has edited it since the write,
//! and every undo and rollback ends.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{Client, POLL_EVERY, STOCK, Shop, text};

const OWNER: &str = "owner";
/// The owners of a record: at first, after the write, and after an edit outside the gate.
const BEFORE: &str = "before";
const WRITTEN: &str = "agent";
const EDITED: &str = "person";

/// Changes two new records at a time, and reverses that.
pub(super) async fn run(client: Client<'_>, number: u64) {
    let (books, mut turn) = (&client.shop.books, 0_u64);
    while !client.cluster.is_over() {
        turn += 1;
        let name = format!("stock{number}-{turn}");
        let ids = [format!("{name}-a"), format!("{name}-b")];
        let set_owner = |id: &str, owner: &'static str| {
            books.edit(id, OWNER, owner);
            client.shop.owners.borrow_mut().insert(id.to_owned(), owner);
        };
        ids.iter().for_each(|id| set_owner(id, BEFORE));
        let records = ids.each_ref().map(|id| json!({ "id": id, "set": { "owner": WRITTEN } }));
        let body = json!({ "resource": STOCK, "payload": { "records": records } });
        let answer = client.succeed(client.agent, "/v1/intents", &name, &body).await;
        let write = text(&answer, "intentId");
        has_succeeded(client, write).await;
        if (number + turn).is_multiple_of(3) {
            set_owner(&ids[1], EDITED);
        }
        let is_written = || ids.iter().any(|id| books.field(id, OWNER) == WRITTEN);
        let mut attempt = 0;
        while is_written() {
            attempt += 1;
            let key = format!("{name}-{attempt}");
            let reversal = if (number + turn).is_multiple_of(2) {
                undo(client, write, &key).await
            } else {
                roll_back(client, write, &key).await
            };
            let is_done = has_succeeded(client, &reversal).await;
            assert!(!(is_done && is_written()), "{reversal} succeeded, and {write} is not undone");
            client.wait(&format!("{write} is not undone")).await;
        }
        tokio::time::sleep(POLL_EVERY).await;
    }
}

/// Plans, starts and approves an undo. Returns its id.
async fn undo(client: Client<'_>, write: &str, key: &str) -> String {
    let (reviewer, mut body) = (client.reviewer, json!({ "selection": { "search": write } }));
    let plan = client.succeed(reviewer, "/v1/undos/plan", &format!("{key}-plan"), &body).await;
    body["digest"] = plan["digest"].clone();
    let started = client.succeed(reviewer, "/v1/undos", key, &body).await;
    let id = text(&started, "intent_id");
    let path = format!("/v1/intents/{id}/approve");
    client.succeed(reviewer, &path, &format!("{key}-approve"), &json!({})).await;
    client.cluster.count(|counts| counts.shop.undos += 1);
    id.to_owned()
}

/// Submits a rollback, which policy allows. Returns its id.
async fn roll_back(client: Client<'_>, write: &str, key: &str) -> String {
    let path = format!("/v1/intents/{write}/rollback");
    let answer = client.succeed(client.agent, &path, key, &json!({})).await;
    client.cluster.count(|counts| counts.shop.rollbacks += 1);
    text(&answer, "intentId").to_owned()
}

/// Waits for the end of an intent. The gate resolves doubts itself, since writes are conditional.
async fn has_succeeded(client: Client<'_>, id: &str) -> bool {
    loop {
        let intent = client.intent(id).await;
        match text(&intent, "phase") {
            "succeeded" => return true,
            "failed" => return false,
            _ => client.wait_for_intent(&intent).await,
        }
    }
}

/// Checks all writes of each record, and its last owner. Returns how many were restored.
pub(super) fn check(shop: &Shop) -> Result<u64, String> {
    let mut writes: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for effect in shop.books.effects() {
        let content: Value = serde_json::from_str(&effect.content).unwrap_or_default();
        let record = &content["records"][0];
        let owners = writes.entry(text(record, "id").to_owned()).or_default();
        owners.push(text(&record["set"], OWNER).to_owned());
    }
    let mut restored = 0;
    for (id, expected) in shop.owners.borrow().iter() {
        let (written, owner) = (writes.remove(id).unwrap_or_default(), shop.books.field(id, OWNER));
        let is_restored = written == [WRITTEN, BEFORE];
        let has_valid_writes = is_restored || written.is_empty() || written == [WRITTEN];
        if owner != *expected || !has_valid_writes {
            return Err(format!("{id} should have {expected}, and has {owner} after {written:?}"));
        }
        restored += u64::from(is_restored);
    }
    Ok(restored)
}
