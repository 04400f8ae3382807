//! A node with channels, and their deliveries.

use std::fs;
use std::path::Path;

use client::Client;
use serde_json::{Value, json};

use crate::api::eventually;

pub const PAGE: &str = "https://gate.example";

/// A node with a review page, and with secrets by name and value.
pub async fn node_with<N>(
    start_node: impl AsyncFnOnce(&Path, &str) -> N,
    home: &Path,
    secrets: &[(&str, &str)],
) -> N {
    let outbound = format!("outbound: {{allow: [\"127.0.0.0/8\"], page_url: \"{PAGE}\"}}\n");
    start_node(home, &format!("{outbound}{}", declared(home, secrets))).await
}

/// Writes secrets to files; returns their declarations.
pub fn declared(home: &Path, secrets: &[(&str, &str)]) -> String {
    let declare = |(name, value): &(&str, &str)| {
        fs::write(home.join(name), value).unwrap();
        ((*name).to_owned(), json!({ "file": home.join(name), "hosts": ["127.0.0.1"] }))
    };
    format!("secrets: {}\n", Value::Object(secrets.iter().map(declare).collect()))
}

/// The newest delivery of a channel for an intent, once it is as expected.
pub async fn delivery(
    admin: &Client,
    channel: &str,
    id: &str,
    is: impl Fn(&Value) -> bool,
) -> Value {
    eventually("the delivery is as expected", || async {
        let body = admin.get(&["v1", "channels", channel, "deliveries"]).await.ok()?.body;
        let newest = body["deliveries"].as_array()?.iter().find(|row| row["intent_id"] == id);
        newest.filter(|row| is(row)).cloned()
    })
    .await
}

/// Registers a reviewer; returns the id.
pub async fn reviewer(admin: &Client, name: &str) -> String {
    let body = json!({ "name": name, "role": "reviewer" });
    let made = admin.post(&["v1", "agents", "register"], &body).await.unwrap();
    made.text("agentId").unwrap().to_owned()
}
