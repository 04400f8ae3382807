//! Statistics, and the lists of rules and policy versions.

mod model;
mod periods;
mod policies;
mod rules;

use serde_json::{Value, json};

use crate::support::TestApi;

const MINUTE_MS: u64 = 60_000;

/// A document with one gate `shop` for `shop.*`. Its rules start on line 5.
fn shop(rules: &[&str]) -> String {
    let rules: String = rules.iter().map(|rule| format!("      - {rule}\n")).collect();
    format!("gates:\n  - name: shop\n    resource: shop.*\n    policies:\n{rules}")
}

async fn apply(api: &TestApi, documents: Value) {
    api.put("/v1/policies", &api.admin, json!({ "policies": documents })).await.is(200);
}

async fn refund(api: &TestApi, amount: u64) -> String {
    api.submit(json!({ "resource": "shop.refund", "payload": { "amount": amount } })).await
}

/// Approves, rejects or cancels as the reviewer.
async fn decide(api: &TestApi, id: &str, verb: &str) {
    api.post(&format!("/v1/intents/{id}/{verb}"), &api.reviewer, json!({})).await.is(200);
}

async fn statistics(api: &TestApi, query: &str) -> Value {
    api.get(&format!("/v1/statistics?{query}"), &api.auditor).await.is(200).body
}

fn list<'v>(body: &'v Value, name: &str) -> &'v [Value] {
    body[name].as_array().unwrap()
}

/// The counters of an object that are not zero, as `held=2 blocked=1`, in alphabetical order.
fn counters(object: &Value) -> String {
    let members = object.as_object().unwrap().iter().filter(|(name, _)| *name != "policy_version");
    let mut shown: Vec<String> = members
        .filter_map(|(name, value)| Some(format!("{name}={}", value.as_u64().filter(|n| *n > 0)?)))
        .collect();
    shown.sort();
    shown.join(" ")
}

/// The statistics of the rule with this source text, or of the built-in rule with this key.
#[track_caller]
fn rule<'v>(statistics: &'v Value, source: &str) -> &'v Value {
    let is_it = |one: &&Value| {
        one["rule"]["source"].as_str().or(one["rule"]["key"].as_str()) == Some(source)
    };
    let found: Vec<_> = list(statistics, "rules").iter().filter(is_it).collect();
    assert_eq!(found.len(), 1, "{source} in {}", statistics["rules"]);
    found[0]
}

fn iso(ms: u64) -> String {
    format!("{:.3}", jiff::Timestamp::from_millisecond(ms.try_into().unwrap()).unwrap())
}
