//! Concurrent changes of records: people approve each with the current value in view, and again
//! whenever that has changed by the time of the write.
//!
//! Invariant: nobody approves what they have not seen.

use std::time::Duration;

use checker::changes::Held;
use checker::questions::{RequestKind, VOTES_NEEDED};
use client::Request;
use serde_json::json;
use tokio::time::sleep;

use crate::work::{NodeClients, Work};

/// Size of the range of leads of one client.
const STEP: u64 = 1_000_000;

impl Work {
    /// Makes one change after the other, each until it has ended.
    pub(crate) async fn change(&self, asker: u64) {
        let mut clients = NodeClients::of(self, &self.keys().agent);
        let people: Vec<NodeClients> =
            self.keys().reviewers.iter().map(|(_, key)| NodeClients::of(self, key)).collect();
        let mut people = people.into_iter().take(VOTES_NEEDED).collect::<Vec<_>>();
        let mut turn = 0;
        while !self.is_over() {
            sleep(Duration::from_millis(rand::random_range(50..300))).await;
            turn += 1;
            let (key, lead) = (
                format!("r{asker}-{turn}"),
                RequestKind::Change.first_lead() + asker * STEP + turn,
            );
            let id = self.ask(&mut clients, key.clone(), lead, json!({}), 0).await;
            let id = id.unwrap_or_else(|| panic!("violation: change {key} was not accepted"));
            while self.is_open(&mut people, &id).await {
                sleep(Duration::from_millis(rand::random_range(20..100))).await;
            }
        }
    }

    /// Approves a change if it is held; false once it has ended.
    async fn is_open(&self, people: &mut [NodeClients], id: &str) -> bool {
        let intent = people[0].insist(&Request::get(&["v1", "intents", id])).await;
        let intent = intent.unwrap_or_else(|refusal| panic!("violation: {id}: {refusal}"));
        match intent.text("phase").expect("a phase") {
            "held" => {}
            phase => return matches!(phase, "allowed" | "claimed"),
        }
        let diff = people[0].insist(&Request::get(&["v1", "intents", id, "diff"])).await;
        let diff = diff.unwrap_or_else(|refusal| panic!("violation: {id}: {refusal}")).body;
        match diff["state"].as_str().expect("a state") {
            "observed" => {}
            "failed" => {
                let again = Request::post(&["v1", "intents", id, "preview"], &json!({}));
                must_be_taken(people[0].insist(&again).await);
                return true;
            }
            _ => return true,
        }
        let held = diff["records"][0]["fields"][0]["before"].as_str().unwrap_or_default();
        let held = Held { intent: id.to_owned(), value: held.to_owned() };
        self.with_record(|record| record.saw.push(held));
        let yes = json!({ "digest": diff["approval_digest"] });
        for person in people {
            let yes = Request::post(&["v1", "intents", id, "approve"], &yes);
            must_be_taken(person.insist(&yes).await);
        }
        true
    }
}

/// 409: it was decided in the meantime, or has another revision.
fn must_be_taken(told: Result<client::ApiResponse, Box<client::Refusal>>) {
    if let Err(refusal) = told {
        assert_eq!(refusal.status, 409, "violation: {refusal}");
    }
}
