//! Channels for people, each against a stand-in that behaves as its service is documented to.

mod approvers;
mod email;
mod json;
mod slack;
mod waiting;

use client::Client;
use serde_json::json;

/// Submits this many intents, which are held.
async fn flood(agent: &Client, count: usize) {
    let line = |at| json!({ "resource": "crm.flood", "payload": { "id": at } }).to_string();
    let lines: Vec<String> = (0..count).map(line).collect();
    for (at, lines) in lines.chunks(200).enumerate() {
        let submitted = agent.submit_batch(&lines.join("\n"), &format!("f{at}")).await.unwrap();
        assert!(submitted.iter().all(|line| line.status() == 200));
    }
}
