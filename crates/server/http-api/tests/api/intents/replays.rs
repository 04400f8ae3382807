//! The `Idempotency-Key` header and the body's own key.

use serde_json::{Value, json};
use types::Digest;

use crate::support::{BASIC, TestApi, basic};

#[tokio::test]
async fn the_same_request_is_answered_the_same_and_changes_nothing() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    for records in [5, 500] {
        let once = format!("key-{records}");
        let body = basic(records);
        let first = api.post_once("/v1/intents", &api.agent, &once, &body).await.is(200);
        assert_eq!(first.header("idempotency-replayed"), "");
        // Another order of members is the same request.
        let mut turned: Vec<(String, Value)> =
            body.as_object().unwrap().clone().into_iter().collect();
        turned.reverse();
        let turned = Value::Object(turned.into_iter().collect());
        let again = api.post_once("/v1/intents", &api.agent, &once, &turned).await.is(200);
        assert_eq!(again.header("idempotency-replayed"), "true");
        assert_eq!(again.body, first.body);
        let other = api.post_once("/v1/intents", &api.agent, &once, &basic(6)).await.is(422);
        assert_eq!(other.text("error"), "idempotency_key_reused");
    }
    let list = api.get("/v1/intents", &api.agent).await;
    assert_eq!(list.body["count"], 2);
}

/// One serializer writes 5.0 for 5, another 1e2 for 100.
#[tokio::test]
async fn the_spelling_of_a_number_makes_no_other_request() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let spellings = [("5", "5.0"), ("5.0", "5"), ("77.50", "77.5"), ("1e2", "100"), ("5.0", "5.0")];
    for (at, (first, again)) in spellings.into_iter().enumerate() {
        let body = |number: &str| {
            let text = format!("{{\"score\":{number}}}");
            let mut body = basic(5);
            body["payload"] = serde_json::from_str(&text).expect("JSON");
            body["request_key"] = json!(format!("key-{at}"));
            body
        };
        let first = api.post("/v1/intents", &api.agent, body(first)).await.is(200);
        let replayed = api.post("/v1/intents", &api.agent, body(again)).await.is(200);
        assert_eq!(replayed.text("intentId"), first.text("intentId"));
        let line = crate::intents::batch::send(&api, format!("{}\n", body(again))).await.remove(0);
        assert_eq!(line["intentId"], first.body["intentId"]);
        let other = api.post("/v1/intents", &api.agent, body("5.1")).await.is(422);
        assert_eq!(other.text("error"), "idempotency_key_reused");
    }
}

/// Older builds stored the digest of the body as it was sent.
#[tokio::test]
async fn a_request_that_an_older_build_remembers_is_still_the_same() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let mut body = basic(5);
    body["payload"] = serde_json::from_str("{\"score\":5.0}").expect("JSON");
    let caller = api.gate.authenticate(&api.agent).expect("the agent is known");
    let digest = Digest::of_parts(&[
        b"Idempotency-Key",
        &caller.key.0.to_be_bytes(),
        b"/v1/intents",
        b"old",
    ]);
    let spelled = Digest::of(payloads::json::canonical(&body).as_bytes());
    let intent = service::read_intent(body.as_object().expect("an object").clone());
    let request = gate::SubmitRequest {
        request_key: Some(ledger::forms::RequestKey { digest, body: spelled, call: None }),
        ..intent.expect("it is read")
    };
    let answer = api.gate.submit(&caller, request).await.expect("an answer");
    let ledger::forms::Reply::Submitted(head, _) = answer.reply else {
        panic!("{:?}", answer.reply)
    };
    let again = api.post_once("/v1/intents", &api.agent, "old", &body).await.is(200);
    assert_eq!(again.header("idempotency-replayed"), "true");
    assert_eq!(again.text("intentId"), head.id.to_string());
    api.post_once("/v1/intents", &api.agent, "old", &basic(6)).await.is(422);
}

#[tokio::test]
async fn a_replay_of_a_decided_intent_is_still_the_first_answer() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let first = api.post_once("/v1/intents", &api.agent, "k", &basic(500)).await.is(200);
    let approve = format!("/v1/intents/{}/approve", first.text("intentId"));
    let yes = api.post_once(&approve, &api.reviewer, "y", &json!({})).await.is(200);
    let again = api.post_once(&approve, &api.reviewer, "y", &json!({})).await.is(200);
    assert_eq!((again.header("idempotency-replayed"), &again.body), ("true", &yes.body));
    let replay = api.post_once("/v1/intents", &api.agent, "k", &basic(500)).await.is(200);
    assert_eq!(replay.body, first.body);
    // A stricter policy holds it again; the replayed response stays the same.
    let strict = json!({ "policies": { "basic": format!("{BASIC}require_approvals: 2\n") } });
    api.put("/v1/policies", &api.admin, strict).await.is(200);
    let execute = format!("/v1/intents/{}/execute", first.text("intentId"));
    let held = api.post(&execute, &api.agent, json!({})).await.is(409);
    assert_eq!(held.text("error"), "policy_changed");
    let again = api.post_once(&approve, &api.reviewer, "y", &json!({})).await.is(200);
    assert_eq!((again.header("idempotency-replayed"), &again.body), ("true", &yes.body));
}

#[tokio::test]
async fn a_key_belongs_to_one_agent_and_is_found_on_both_routes() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let send = async |path, key, once, records| {
        api.post_once(path, key, once, &basic(records)).await.is(200).body["intentId"].take()
    };
    for (route, other) in [("/v1/intents", "/v1/propose"), ("/v1/propose", "/v1/intents")] {
        let first = send(route, &api.agent, route, 5).await;
        assert_eq!(send(other, &api.agent, route, 5).await, first);
        assert_ne!(send(other, &api.agent, route, 6).await, first, "each route has its own keys");
        assert_ne!(send(route, &api.admin, route, 5).await, first);
    }
}

#[tokio::test]
async fn unusable_header_values_are_refused() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    for once in ["", "with space", &"x".repeat(256)] {
        let got = api.post_once("/v1/intents", &api.agent, once, &basic(5)).await.is(400);
        assert_eq!(got.text("field"), "Idempotency-Key", "{once:?}");
    }
    let longest = "x".repeat(255);
    api.post_once("/v1/intents", &api.agent, &longest, &basic(5)).await.is(200);
}

#[tokio::test]
async fn a_duplicate_is_replayed_as_the_duplicate_it_was() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let mut body = basic(500);
    body["idempotency_key"] = json!("idem-1");
    let first = api.post("/v1/intents", &api.agent, body.clone()).await.is(200);
    let second = api.post_once("/v1/intents", &api.agent, "k", &body).await.is(409);
    assert_eq!(second.text("status"), "duplicate_blocked");
    assert_eq!(
        second.text("blockReason"),
        "Duplicate intent — idempotency_key already used: idem-1"
    );
    assert_eq!(second.text("existingStatus"), "pending_approval");
    assert_eq!(second.body["gate"], Value::Null);
    let reject = format!("/v1/intents/{}/reject", first.text("intentId"));
    api.post(&reject, &api.reviewer, json!({})).await.is(200);
    let replay = api.post_once("/v1/intents", &api.agent, "k", &body).await.is(409);
    assert_eq!(replay.body, second.body);
    let fresh = api.post("/v1/intents", &api.agent, body).await.is(409);
    assert_eq!(fresh.text("existingStatus"), "blocked");
}

#[tokio::test]
async fn a_replayed_registration_shows_no_key() {
    let api = TestApi::open().await;
    let body = json!({ "name": "bot" });
    let path = "/v1/agents/register";
    let first = api.post_once(path, &api.admin, "reg", &body).await.is(201);
    let again = api.post_once(path, &api.admin, "reg", &body).await.is(201);
    assert_eq!(again.body["agent_id"], first.body["agent_id"]);
    assert!(first.body["apiKey"].is_string());
    assert_eq!(again.body["apiKey"], Value::Null);
}

#[tokio::test]
async fn every_change_of_a_principal_is_answered_again_and_done_once() {
    let api = TestApi::open().await;
    let (id, _) = api.register("bot", "agent").await;
    let agent = format!("/v1/agents/{id}");
    let cases = [
        ("suspend", json!({})),
        ("resume", json!({})),
        ("role", json!({ "role": "worker" })),
        ("rotate-key", json!({ "overlap_seconds": 60 })),
        ("revoke", json!({})),
    ];
    for (verb, body) in cases {
        let path = format!("{agent}/{verb}");
        let first = api.post_once(&path, &api.admin, verb, &body).await;
        assert!(matches!(first.status, 200 | 201), "{verb}: {}", first.body);
        // Later changes do not appear in the replayed response.
        let (keys, size) = state_of(&api, &agent).await;
        let again = api.post_once(&path, &api.admin, verb, &body).await.is(first.status);
        assert_eq!(again.header("idempotency-replayed"), "true", "{verb}");
        assert_eq!(again.body["agent_id"], first.body["agent_id"], "{verb}");
        assert_eq!(again.body["key_id"], first.body["key_id"], "{verb}");
        assert_eq!(again.body["apiKey"], Value::Null, "{verb}");
        assert_eq!(state_of(&api, &agent).await, (keys, size), "{verb} was done twice");
        if body != json!({}) {
            let other = match verb {
                "role" => json!({ "role": "auditor" }),
                _ => json!({ "overlap_seconds": 61 }),
            };
            let other = api.post_once(&path, &api.admin, verb, &other).await.is(422);
            assert_eq!(other.text("error"), "idempotency_key_reused", "{verb}");
        }
    }
}

/// The keys of a principal and the size of the audit tree.
async fn state_of(api: &TestApi, agent: &str) -> (Value, Value) {
    let row = api.get(agent, &api.admin).await.is(200);
    let head = api.get("/v1/audit/checkpoint", &api.admin).await.is(200);
    (row.body["keys"].clone(), head.body["size"].clone())
}

#[tokio::test]
async fn a_replayed_namespace_names_its_first_admin_and_shows_no_key() {
    let api = TestApi::open().await;
    let body = json!({ "name": "team-b" });
    let first = api.post_once("/v1/namespaces", &api.admin, "ns", &body).await.is(201);
    let again = api.post_once("/v1/namespaces", &api.admin, "ns", &body).await.is(201);
    assert_eq!(again.header("idempotency-replayed"), "true");
    assert_eq!(again.body["id"], first.body["id"]);
    assert_eq!(again.body["admin"]["agent_id"], first.body["admin"]["agent_id"]);
    assert!(first.body["admin"]["apiKey"].is_string());
    assert_eq!(again.body["admin"]["apiKey"], Value::Null);
    api.post("/v1/namespaces", &api.admin, body).await.is(409);
}
