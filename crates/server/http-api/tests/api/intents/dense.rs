//! Payloads that are too dense to be parsed are held, and stay what was sent.

use serde_json::{Value, json};

use crate::support::TestApi;

const GATES: &str = "gates:
  - {name: open, resource: open, policies: [{require_approval_when: 'false'}]}
  - {name: terms, resource: terms, policies: [{block_if_terms: [confidential]}]}
  - {name: if, resource: if, policies: [{block_when: 'payload == null'}]}";

/// Its members are not in canonical order.
fn dense(note: &str) -> Value {
    json!({ "note": note, "all": vec![0; 500_000] })
}

#[tokio::test]
async fn a_dense_payload_is_never_allowed() {
    let api = TestApi::policed(&[("gates", GATES)]).await;
    let cases = [
        ("open", "hello", "pending_approval"),
        ("terms", "confidential", "blocked"),
        ("if", "hello", "pending_approval"),
    ];
    for (resource, note, status) in cases {
        let body = json!({ "resource": resource, "payload": dense(note) });
        let simulated = api.post("/v1/policies/simulate", &api.agent, body.clone()).await.is(200);
        assert_eq!(simulated.text("counted"), "unknown: `$` holds more data than the gate reads");
        let answer = api.post("/v1/intents", &api.agent, body).await;
        assert_eq!(answer.text("status"), status, "{resource}");
    }
}

#[tokio::test]
async fn a_dense_payload_is_stored_shown_and_revised_as_json() {
    let api = TestApi::policed(&[("gates", GATES)]).await;
    let body = |note| json!({ "resource": "open", "payload": dense(note) });
    let first = api.post_once("/v1/intents", &api.agent, "k", &body("first")).await;
    let again = api.post_once("/v1/intents", &api.agent, "k", &body("first")).await;
    assert_eq!(again.header("Idempotency-Replayed"), "true");
    api.post_once("/v1/intents", &api.agent, "k", &body("other")).await.is(422);

    let at = |rest: &str| format!("/v1/intents/{}{rest}", first.text("intentId"));
    let diff = api.get(&at("/diff"), &api.reviewer).await.is(200);
    assert!(diff.text("rest") == payloads::json::canonical(&dense("first")));
    let revision = json!({ "payload": dense("second") });
    let revised = api.post(&at("/revise"), &api.reviewer, revision).await.is(200);
    for (revision, note) in [("/revisions/1", "first"), ("/revisions/2", "second")] {
        let stored = api.get(&at(revision), &api.auditor).await.is(200);
        assert!(stored.body["payload"] == dense(note), "{revision}");
    }
    let digest = json!({ "digest": revised.text("approval_digest") });
    api.post(&at("/approve"), &api.reviewer, digest).await.is(200);
}
