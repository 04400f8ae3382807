//! Channels for people, each against a stand-in that behaves as its service is documented to.

mod approvers;
mod email;
mod json;
mod slack;
mod slack_api;

use std::fs;
use std::path::Path;

use client::Client;
use serde_json::{Value, json};

use crate::support::node::{Node, eventually};

const PAGE: &str = "https://gate.example";

/// A node with a review page, and with secrets by name and value.
async fn node_with(home: &Path, secrets: &[(&str, &str)]) -> Node {
    let outbound = format!("outbound: {{allow: [\"127.0.0.0/8\"], page_url: \"{PAGE}\"}}\n");
    Node::start(home, &format!("{outbound}{}", declared(home, secrets))).await
}

/// Writes secrets to files; returns their declarations.
fn declared(home: &Path, secrets: &[(&str, &str)]) -> String {
    let declare = |(name, value): &(&str, &str)| {
        fs::write(home.join(name), value).unwrap();
        ((*name).to_owned(), json!({ "file": home.join(name), "hosts": ["127.0.0.1"] }))
    };
    format!("secrets: {}\n", Value::Object(secrets.iter().map(declare).collect()))
}

/// Submits this many intents, which are held.
async fn flood(agent: &Client, count: usize) {
    let line = |at| json!({ "resource": "crm.flood", "payload": { "id": at } }).to_string();
    let lines: Vec<String> = (0..count).map(line).collect();
    for (at, lines) in lines.chunks(200).enumerate() {
        let submitted = agent.submit_batch(&lines.join("\n"), &format!("f{at}")).await.unwrap();
        assert!(submitted.iter().all(|line| line.status() == 200));
    }
}

/// The newest delivery of a channel for an intent, once it is as expected.
async fn delivery(admin: &Client, channel: &str, id: &str, is: impl Fn(&Value) -> bool) -> Value {
    eventually("the delivery is as expected", || async {
        let body = admin.get(&["v1", "channels", channel, "deliveries"]).await.ok()?.body;
        let newest = body["deliveries"].as_array()?.iter().find(|row| row["intent_id"] == id);
        newest.filter(|row| is(row)).cloned()
    })
    .await
}

/// Registers a reviewer; returns the id.
async fn reviewer(admin: &Client, name: &str) -> String {
    let body = json!({ "name": name, "role": "reviewer" });
    let made = admin.post(&["v1", "agents", "register"], &body).await.unwrap();
    made.text("agentId").unwrap().to_owned()
}
