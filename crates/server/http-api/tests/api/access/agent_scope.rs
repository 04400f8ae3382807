//! What an agent is told about a resource that it may not use.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::{Value, json};
use types::LookupResult;

use crate::support::TestApi;

const POLICY: &str = "
lookups: {file: {destination: files, path: '/{payload.to}'}}
gates:
  - name: bonuses
    resource: pay
    when: payload.amount > 0
    visible_to: [hr]
    policies:
      - budgets: [{name: total, sum: payload.amount, max: 9000, within: 1h}]
      - block_when: lookup.file.has_left
  - {name: trial, resource: pay, mode: shadow, policies: [require_approval: always]}
";

/// A gate that has allowed one payment, and the key of an agent that may not pay.
async fn after_a_payment() -> (TestApi, String, Arc<AtomicUsize>) {
    let (api, reads) = (TestApi::open().await, Arc::new(AtomicUsize::new(0)));
    let (member, _) = api.register("hana", "reviewer").await;
    api.put("/v1/groups/hr", &api.admin, json!({ "members": [member] })).await.is(200);
    let files = json!({ "files": "{kind: http, url: 'https://files.example', read_only: true}" });
    api.put("/v1/destinations", &api.admin, json!({ "destinations": files })).await.is(200);
    let counted = reads.clone();
    api.answer_lookups(move |_| {
        counted.fetch_add(1, Ordering::Relaxed);
        LookupResult::Found(r#"{"has_left":false}"#.into())
    });
    api.put("/v1/policies", &api.admin, json!({ "policies": { "gates": POLICY } })).await.is(200);
    api.submit(payment("ann", 7531.25)).await;
    let agent = json!({ "name": "narrow", "role": "agent", "allowed_destinations": ["crm"] });
    let registered = api.post("/v1/agents/register", &api.admin, agent).await.is(201);
    (api, registered.text("apiKey").into(), reads)
}

fn payment(to: &str, amount: f64) -> Value {
    json!({ "resource": "pay", "payload": { "to": to, "amount": amount } })
}

#[tokio::test]
async fn a_forbidden_intent_has_no_other_reason_and_reads_no_lookup() {
    let (api, key, reads) = after_a_payment().await;
    for route in ["/v1/intents", "/v1/policies/simulate"] {
        let answer = api.post(route, &key, payment("bob", 5000.0)).await.is(200).body;
        let rules: Vec<_> =
            answer["reasons"].as_array().unwrap().iter().map(|it| &it["rule"]).collect();
        assert_eq!(rules, ["destination_not_allowed"], "{route}");
        assert_eq!(answer["phase"], "blocked", "{route}");
    }
    assert_eq!(reads.load(Ordering::Relaxed), 1, "only the allowed payment reads a file");
}

#[tokio::test]
async fn a_forbidden_intent_is_stored_without_its_rules_and_stays_restricted() {
    let (api, key, _) = after_a_payment().await;
    let submitted = api.post("/v1/intents", &key, payment("bob", 5000.0)).await.is(200);
    let path = format!("/v1/intents/{}", submitted.text("intent_id"));
    let stored = api.get(&path, &key).await.is(200).body.to_string();
    assert!(!stored.contains("7531.25"), "{stored}");
    api.get(&path, &api.reviewer).await.is(403);
}

#[tokio::test]
async fn a_forbidden_twin_shows_none_of_its_rules() {
    let (api, key, _) = after_a_payment().await;
    let mut body = payment("bob", 5000.0);
    body["resource"] = "crm".into();
    body["metadata"] = json!({ "http": { "twins": ["pay"] } });
    for route in ["/v1/intents", "/v1/policies/simulate"] {
        let answer = api.post(route, &key, body.clone()).await.is(200).body;
        assert_eq!(answer["reasons"][0]["rule"], "destination_not_allowed", "{route}");
        assert_eq!(answer["reasons"][1], Value::Null, "{route}");
    }
}

#[tokio::test]
async fn a_forbidden_duplicate_is_blocked() {
    let gates = "gates: [{name: pay, resource: pay, policies: \
                 [idempotency_key: {window_seconds: 3600, key: to}]}]";
    let (api, key, _) = after_a_payment().await;
    api.put("/v1/policies", &api.admin, json!({ "policies": { "gates": gates } })).await.is(200);
    api.submit(payment("bob", 1.0)).await;
    let got = api.post("/v1/intents", &key, payment("bob", 1.0)).await.is(200);
    assert_eq!(got.text("phase"), "blocked");
    let rules = got.body["reasons"].to_string();
    assert!(!rules.contains("idempotency_key"), "{rules}");
}
