//! People who freeze executions for a while, whatever fails in the meantime.

use std::collections::BTreeSet;
use std::time::Duration;

use checker::freezes::Freeze;
use checker::questions::frozen_in_turn;
use client::Request;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::now;
use crate::work::{NodeClients, Work};

/// Expiry of a freeze that nobody ends: a request that was sent twice may take effect once more
/// after the end of its freeze.
const STANDS: Duration = Duration::from_secs(120);

impl Work {
    /// Makes one freeze after the other: requests it until it is answered, waits, and ends it.
    pub(crate) async fn freeze(&self) {
        let keys = self.keys().clone();
        let mut clients = NodeClients::of(self, &keys.admin);
        let mut turn = 0_usize;
        while !self.is_over() {
            sleep(Duration::from_millis(rand::random_range(500..5_000))).await;
            let (scope, matches) = frozen_in_turn(turn, &keys.agent_id);
            turn += 1;
            let (asked_at, until) = (now(), jiff::Timestamp::now() + STANDS);
            let body = json!({
                "scope": scope, "match": matches, "reason": format!("turn {turn}"),
                "until": until.to_string(),
            });
            let request = Request::put(&["v1", "freezes"], &body);
            let Some(made) = until_told(&mut clients, &request).await else { continue };
            let answered = now();
            let id = made["id"].as_str().expect("an id").to_owned();
            sleep(Duration::from_millis(rand::random_range(50..1_000))).await;
            // By the clocks of the nodes half of its time has certainly not passed.
            let end_began = now().min(asked_at + STANDS / 2);
            let running: BTreeSet<_> = made["running"]
                .as_array()
                .expect("a list")
                .iter()
                .map(|call| call["intent_id"].as_str().expect("an id").to_owned())
                .collect();
            let index = made["index"].as_u64().expect("a place in the log");
            let freeze = Freeze { id: id.clone(), index, answered, end_began, running };
            self.with_record(|record| record.freezes.push(freeze));
            let request = Request::post(&["v1", "freezes", &id, "unfreeze"], &json!({}));
            until_told(&mut clients, &request).await;
        }
    }
}

/// Retries until there is a definite answer; `None` if there is no freeze to ask for any more.
async fn until_told(clients: &mut NodeClients, request: &Request) -> Option<Value> {
    match clients.insist(request).await {
        Ok(answer) => Some(answer.body),
        // It has expired, or the answer that it has ended was lost.
        Err(refusal) if matches!(refusal.status, 400 | 404 | 409) => None,
        Err(refusal) => panic!("violation: {request:?}: {refusal}"),
    }
}
