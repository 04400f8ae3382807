//! Conflicting changes of records: people approve each after seeing what the record holds, again
//! whenever that has changed by the time of the write.
//!
//! Invariant: nobody approves what they have not seen.

use std::time::Duration;

use checker::changes::Held;
use checker::history::KeyHistory;
use checker::questions::{RequestKind, VOTES_NEEDED};
use rand::RngExt as _;
use rand::rngs::StdRng;
use serde_json::{Value, json};

use crate::cluster::{Cluster, Keys};
use crate::http::{Question, SimResponse};
use crate::workload::submit;

/// Range of leads of one submitter.
const STEP: u64 = 1_000_000;

/// Submits one change after the other, and follows each to its end.
pub(crate) async fn ask(cluster: &Cluster, keys: &Keys, asker: u64) {
    let mut numbers = cluster.numbers();
    let mut turn = 0;
    while !cluster.is_over() {
        tokio::time::sleep(Duration::from_millis(numbers.random_range(200..1_200))).await;
        turn += 1;
        let lead = RequestKind::Change.first_lead() + asker * STEP + turn;
        let asked = KeyHistory { key: format!("r{asker}-{turn}"), lead, calls: Vec::new() };
        if let Some(id) = submit(cluster, &mut numbers, &keys.agent, asked, json!({}), 0).await {
            see_through(cluster, &mut numbers, keys, &id).await;
        }
    }
}

async fn see_through(cluster: &Cluster, numbers: &mut StdRng, keys: &Keys, id: &str) {
    let (_, first) = &keys.people[0];
    loop {
        let intent = ask_for(numbers, first, "GET", &format!("/v1/intents/{id}"), &json!({})).await;
        match intent.body["phase"].as_str() {
            Some("held") => release(cluster, numbers, keys, id).await,
            Some("allowed" | "claimed") => {}
            Some(_) => return,
            None => panic!("{id} is {intent:?}"),
        }
        tokio::time::sleep(Duration::from_millis(numbers.random_range(100..400))).await;
    }
}

/// Reviewers read the preview of a record, and approve that.
async fn release(cluster: &Cluster, numbers: &mut StdRng, keys: &Keys, id: &str) {
    let (_, first) = &keys.people[0];
    let diff = ask_for(numbers, first, "GET", &format!("/v1/intents/{id}/diff"), &json!({})).await;
    match diff.body["state"].as_str() {
        Some("observed") => {}
        Some("failed") => {
            let path = format!("/v1/intents/{id}/preview");
            let told = ask_for(numbers, first, "POST", &path, &json!({})).await;
            assert!(told.status < 300 || told.status == 409, "a new preview got {told:?}");
            return;
        }
        _ => return,
    }
    let held = &diff.body["records"][0]["fields"][0]["before"];
    let value = held.as_str().unwrap_or_default().to_owned();
    cluster.saw.borrow_mut().push(Held { intent: id.to_owned(), value });
    let yes = json!({ "digest": diff.body["approval_digest"] });
    for (_, person) in &keys.people[..VOTES_NEEDED] {
        let path = format!("/v1/intents/{id}/approve");
        let told = ask_for(numbers, person, "POST", &path, &yes).await;
        // 409: it was decided meanwhile, or the record has changed.
        assert!(matches!(told.status, 200 | 409), "an approval of {id} got {told:?}");
    }
}

async fn ask_for(
    numbers: &mut StdRng,
    key: &str,
    method: &str,
    path: &str,
    body: &Value,
) -> SimResponse {
    let body = if method == "GET" { &Value::Null } else { body };
    Question { method, path, key, idempotency_key: None, body }.answer(numbers).await
}
