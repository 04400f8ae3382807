//! The context of a call: rules and reviewers see it, and it never makes the call another one.

use serde_json::{Value, json};
use types::Digest;
use types::limits::CONTEXT_BYTES_MAX;

use crate::support::{BASIC, TestApi, basic};

fn with_context(records: u64, context: Value) -> Value {
    let mut body = basic(records);
    body["context"] = context;
    body
}

async fn stored(api: &TestApi, id: &str, key: &str) -> Value {
    api.get(&format!("/v1/intents/{id}"), key).await.is(200).body["context"].clone()
}

#[tokio::test]
async fn only_an_object_with_members_is_a_context() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let said = json!({ "reason": "the parcel was lost", "ticket": 7 });
    let cases = [
        (said.clone(), said),
        (json!({}), Value::Null),
        (Value::Null, Value::Null),
        (json!("ignored, as it always was"), Value::Null),
        (json!([1]), Value::Null),
    ];
    for (sent, expected) in cases {
        let id = api.submit(with_context(5, sent.clone())).await;
        for key in [&api.agent, &api.auditor] {
            assert_eq!(stored(&api, &id, key).await, expected, "{sent}");
        }
    }
    let mut similar = basic(5);
    similar["content"] = json!("no misspelling");
    api.submit(similar).await;
    let long = |bytes: usize| with_context(5, json!({ "r": "x".repeat(bytes - 8) }));
    api.submit(long(CONTEXT_BYTES_MAX)).await;
    let refused = api.post("/v1/intents", &api.agent, long(CONTEXT_BYTES_MAX + 1)).await.is(400);
    assert_eq!(refused.text("field"), "$.context");
}

#[tokio::test]
async fn a_retry_or_a_join_with_another_context_is_the_same_call() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let said = json!({ "reason": "first" });
    let body = with_context(500, said.clone());
    let first = api.post_once("/v1/intents", &api.agent, "k", &body).await.is(200);
    let id = first.text("intentId");
    for mut other in [with_context(500, json!({ "reason": "second" })), basic(500)] {
        let again = api.post_once("/v1/intents", &api.agent, "k", &other).await.is(200);
        assert_eq!((again.header("idempotency-replayed"), again.text("intentId")), ("true", id));
        other["join"] = json!(true);
        assert_eq!(api.submit(other).await, id);
    }
    assert_eq!(stored(&api, id, &api.reviewer).await, said);
    api.post_once("/v1/intents", &api.agent, "k", &with_context(501, said)).await.is(422);
}

#[tokio::test]
async fn a_key_that_was_stored_with_the_context_in_its_digest_still_replays() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let body = with_context(5, json!({ "reason": "before the upgrade" }));
    let caller = api.gate.authenticate(&api.agent).unwrap();
    let key = caller.key.0.to_be_bytes();
    let digest = Digest::of_parts(&[b"Idempotency-Key", &key, b"/v1/intents", b"old"]);
    let whole = Digest::of(payloads::json::canonical(&body).as_bytes());
    let request = gate::SubmitRequest {
        request_key: Some(ledger::forms::RequestKey { digest, body: whole, call: None }),
        ..service::read_intent(basic(5).as_object().unwrap().clone()).unwrap()
    };
    api.gate.submit(&caller, request).await.unwrap();
    let again = api.post_once("/v1/intents", &api.agent, "old", &body).await.is(200);
    assert_eq!(again.header("idempotency-replayed"), "true");
}
