//! Intents whose previews meet an outage.

use client::Client;
use serde_json::{Value, json};

use crate::api::eventually;

pub fn pay(id: usize) -> Value {
    json!({ "records": [{ "id": id.to_string(), "set": { "state": "paid" } }] })
}

/// The intent as its agent sees it, once a member of it has this text.
pub async fn told(agent: &Client, id: &str, member: &str, text: &str) -> Value {
    eventually(&format!("{member} of {id} has {text:?}"), || async {
        let intent = agent.intent(id).await.ok()?.body;
        intent[member].to_string().contains(text).then_some(intent)
    })
    .await
}
