//! `Gate-Call-Key`, which identifies a submit across the API keys of its agent.

use serde_json::json;

use crate::support::{BASIC, TestApi, basic};

const KEY: (&str, &str) = ("Idempotency-Key", "order-17");
const CALL: (&str, &str) = ("Gate-Call-Key", "order-17");

/// A gate, and two valid API keys of one agent.
async fn rotated() -> (TestApi, String, String) {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let (id, old) = api.register("rotated", "agent").await;
    let overlap = json!({ "overlap_seconds": 3_600 });
    let answer = api.post(&format!("/v1/agents/{id}/rotate-key"), &api.admin, overlap).await;
    (api, old, answer.is(201).text("apiKey").to_owned())
}

#[tokio::test]
async fn only_the_api_keys_of_one_agent_share_a_call_key() {
    let (api, old, new) = rotated().await;
    let first = api.submit_with(&old, &[KEY, CALL], &basic(5)).await.is(200);
    let repeats: [(_, &[_], _); 4] = [
        (&new, &[KEY, CALL], true),
        (&old, &[KEY], true),
        (&api.agent, &[KEY, CALL], false),
        (&new, &[KEY], true),
    ];
    for (key, headers, is_replay) in repeats {
        let again = api.submit_with(key, headers, &basic(5)).await.is(200);
        assert_eq!(again.text("intentId") == first.text("intentId"), is_replay, "{headers:?}");
    }
}

#[tokio::test]
async fn a_repeat_may_differ_only_in_metadata_that_a_header_replaces() {
    let (api, old, new) = rotated().await;
    let send = async |key: &str, records, metadata: &str, substitute| {
        let mut body = basic(records);
        body["metadata"] = json!({ "origin": metadata });
        api.submit_with(key, &[KEY, CALL, ("Gate-Call-Metadata", substitute)], &body).await
    };
    let first = send(&old, 5, "old", "europe").await.is(200);
    assert_eq!(send(&new, 5, "new", "europe").await.is(200).body, first.body);
    send(&new, 5, "old", "asia").await.is(422);
    send(&new, 6, "old", "europe").await.is(422);
    let stored = api.get(&format!("/v1/intents/{}", first.text("intentId")), &new).await;
    assert_eq!(stored.body["metadata"], json!({ "origin": "old" }));
}

#[tokio::test]
async fn an_agent_can_ask_whether_its_own_call_key_is_taken() {
    let (api, old, new) = rotated().await;
    let is_taken = async |key: &str| {
        api.get("/v1/call-keys/order-17", key).await.is(200).body["taken"].as_bool().unwrap()
    };
    assert!(!is_taken(&old).await);
    api.submit_with(&old, &[KEY, CALL], &basic(5)).await.is(200);
    assert!(is_taken(&new).await);
    assert!(!is_taken(&api.agent).await);
}

#[tokio::test]
async fn an_unusable_call_key_is_refused() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    for headers in [&[CALL][..], &[KEY, ("Gate-Call-Key", "with space")]] {
        let answer = api.submit_with(&api.agent, headers, &basic(5)).await.is(400);
        assert_eq!(answer.text("field"), "Gate-Call-Key");
    }
}
