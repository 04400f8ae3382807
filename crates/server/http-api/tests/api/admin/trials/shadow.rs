//! Gates in shadow mode.

use std::sync::atomic::Ordering;

use serde_json::{Value, json};

use super::*;

async fn shadow_of(api: &TestApi, id: &str) -> Value {
    api.get(&format!("/v1/intents/{id}"), &api.reviewer).await.is(200).body["shadow"].take()
}

#[tokio::test]
async fn they_say_what_they_would_have_enforced_and_enforce_nothing() {
    for seed in 0..3 {
        let api = TestApi::policed(&[("open", OPEN), ("counting", &in_shadow(COUNTING))]).await;
        let mut said = Vec::new();
        for (id, outcome) in approving_all(&api, seed).await {
            assert_eq!(outcome, "allow");
            let shadow = shadow_of(&api, &id.unwrap()).await;
            said.push(shadow["outcome"].as_str().unwrap_or("allow").to_owned());
        }
        assert_eq!(said, enforced(seed).await, "seed {seed}");
        let path = "/v1/audit/entries?kind=shadow_objected&limit=1000";
        let entries = api.get(path, &api.auditor).await.is(200).body;
        let recorded = entries["entries"].as_array().unwrap().iter();
        let recorded: Vec<_> = recorded.map(|entry| entry["metadata"]["outcome"].clone()).collect();
        said.retain(|outcome| outcome != "allow");
        assert_eq!(recorded, said);
    }
}

#[tokio::test]
async fn they_share_no_counter_with_equal_enforced_rules() {
    let twins = in_shadow(COUNTING).replace("- name: ", "- name: tried-");
    let api = TestApi::policed(&[("open", OPEN), ("counting", COUNTING), ("twins", &twins)]).await;
    let outcomes: Vec<_> = approving_all(&api, 0).await.into_iter().map(|sent| sent.1).collect();
    assert_eq!(outcomes, enforced(0).await);
}

#[tokio::test]
async fn a_gate_that_leaves_shadow_mode_starts_with_empty_counters() {
    let gates = refunds(
        "{idempotency_key: {window_seconds: 3600, key: customer}}, \
         {rate_limits: {per_agent_per_hour: 1, of: gate}}, \
         {budgets: [{name: all, max: 1, within: 1h}]}, \
         {hold_after: {resource: refund, same: payload.customer, within: 1h}}",
    );
    let api = TestApi::policed(&[("open", OPEN), ("refunds", &in_shadow(&gates))]).await;
    let listed = api.get("/v1/policies", &api.admin).await.body;
    assert_eq!(
        (&listed["gates"], &listed["shadow_gates"]),
        (&json!(["open"]), &json!(["refunds"]))
    );
    api.submit(refund(1, 1)).await;
    assert_eq!(api.get("/v1/budgets", &api.admin).await.is(200).body["budgets"], json!([]));
    let policies = json!({ "policies": { "open": OPEN, "refunds": gates } });
    let applied = api.put("/v1/policies", &api.admin, policies).await.is(200).body;
    assert!(applied["warnings"].to_string().contains("is new and starts empty"), "{applied}");
    assert_eq!(send(&api, refund(1, 1)).await.1, "allow");
    assert_eq!(send(&api, refund(2, 1)).await.1, "block");
}

#[tokio::test]
async fn only_a_gate_can_be_in_shadow_mode_and_it_covers_nothing() {
    let lenient = in_shadow(&refunds("{require_approval_over: 100}"));
    let among_rules = "gates: [{name: calls, resource: call, \
                       policies: [{mode: shadow}, {require_approval: always}]}]";
    let named = "mode: shadow\nblock_if_terms: [secret]\nauto_approve_under: 100\n";
    let api = TestApi::policed(&[("a", &lenient), ("b", among_rules), ("named", named)]).await;
    let (id, outcome) = send(&api, refund(1, 1)).await;
    let intent = api.get(&format!("/v1/intents/{}", id.unwrap()), &api.reviewer).await.body;
    assert_eq!((outcome, &intent["reasons"][0]["rule"]), ("hold", &json!("no_policy")));
    assert_eq!(intent["shadow"], json!({ "outcome": "allow", "reasons": [] }));
    assert_eq!(send(&api, json!({ "resource": "call", "payload": {} })).await.1, "hold");
    let body = json!({ "resource": "other", "policy": "named", "payload": { "text": "secret" } });
    assert_eq!(send(&api, body).await.1, "block");
}

#[tokio::test]
async fn their_lookups_are_read_but_never_hold_and_redaction_erases_what_they_found() {
    let gates = in_shadow(&refunds("{block_when: payload.amount > lookup.customer.limit}"));
    let (api, crm) = with_crm(&[("open", OPEN), ("lookups", LOOKUP), ("refunds", &gates)]).await;
    for (customer, amount, expected) in [(1, 50, "allow"), (1, 51, "block"), (0, 1, "hold")] {
        let (id, outcome) = send(&api, refund(customer, amount)).await;
        let (id, reads) = (id.unwrap(), crm.reads.load(Ordering::SeqCst));
        assert_eq!((outcome, &shadow_of(&api, &id).await["outcome"]), ("allow", &json!(expected)));
        let path = format!("/v1/intents/{id}");
        let own = api.get(&path, &api.agent).await.is(200).body.to_string();
        assert!(!own.contains("shadow"), "{own}");
        run(&api, &id, true).await;
        assert_eq!(crm.reads.load(Ordering::SeqCst), reads, "they are not read again");
        api.post(&format!("{path}/redact"), &api.admin, json!({ "reason": "asked" })).await.is(200);
        assert_eq!(shadow_of(&api, &id).await, Value::Null);
    }
}
