//! Calls to leads through a destination of the kind `http`.

use client::Verdict;
use serde_json::{Value, json};

use crate::api::Api;
use crate::target::Target;

pub fn lead(number: usize) -> Value {
    json!({ "lead_id": format!("lead-{number}") })
}

pub fn document(target: &Target, more: &str) -> String {
    format!("kind: http\nrequest: {{url: \"{}\", timeout: 2m}}\n{more}", target.url("/calls"))
}

/// The verdict on a repeated submit, and the intent that it names.
pub async fn again(node: &Api, payload: &Value) -> (Verdict, String) {
    let intent = json!({ "resource": "phone.calls", "payload": payload });
    let submitted = node.agent.submit(&intent, None).await.unwrap();
    (submitted.verdict, submitted.id)
}
