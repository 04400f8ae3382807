//! Redactions over HTTP: authorization, and the mark in every view of an intent.

use serde_json::{Value, json};

use crate::support::{BASIC, TestApi, basic};

const WORD: &str = "Zebulon";

/// A held intent with the word in every text field of an agent.
async fn held(api: &TestApi) -> String {
    let mut body = basic(500);
    body["payload"] = json!({ "name": WORD });
    body["metadata"] = json!({ "note": WORD });
    body["on_behalf_of"] = json!(WORD);
    api.submit(body).await
}

#[tokio::test]
async fn whatever_shows_a_redacted_intent_says_so_and_has_no_word_of_it() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = held(&api).await;
    let path = format!("/v1/intents/{id}");
    let reject = json!({ "reason": WORD });
    api.post(&format!("{path}/reject"), &api.reviewer, reject).await.is(200);
    let seen = api.get(&path, &api.auditor).await.is(200);
    assert!(seen.body.to_string().contains(WORD) && seen.body.get("redacted").is_none());
    let why = json!({ "reason": "request 17" });
    let got = api.post(&format!("{path}/redact"), &api.admin, why.clone()).await.is(200);
    let redacted = &got.body["redacted"];
    assert!(redacted["at"].is_string() && redacted["by"].is_string(), "{}", got.body);
    let places: Vec<&str> = got.body["still_in"]
        .as_array()
        .unwrap()
        .iter()
        .filter_map(|place| place["place"].as_str())
        .collect();
    assert_eq!(places, ["log", "state", "snapshots", "backups"]);

    for view in ["", "/audit", "/decision", "/diff"] {
        let shown = api.get(&format!("{path}{view}"), &api.auditor).await.is(200);
        assert_eq!(&shown.body["redacted"], redacted, "{view}");
        assert!(!shown.body.to_string().contains(WORD), "{view}: {}", shown.body);
    }
    assert_eq!(api.get(&format!("{path}/diff"), &api.agent).await.text("state"), "redacted");
    let listed = api.get("/v1/intents", &api.auditor).await.is(200);
    assert_eq!(&listed.body["intents"][0]["redacted"], redacted);
    let entries = api.get("/v1/audit/entries?limit=1000", &api.auditor).await.is(200);
    let text = entries.body.to_string();
    assert!(!text.contains(WORD) && text.contains("request 17"), "{text}");
    let all = entries.body["entries"].as_array().unwrap();
    let rejected = all.iter().find(|entry| entry["event_type"] == "rejected").unwrap();
    assert_eq!((&rejected["actor"], &rejected["redacted"]), (&json!("rita"), redacted));

    let again = api.post(&format!("{path}/redact"), &api.admin, why).await.is(200);
    assert_eq!(&again.body["redacted"], redacted, "it was done once");
}

#[tokio::test]
async fn redacting_takes_an_admin_a_reason_and_an_intent_that_is_over() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = held(&api).await;
    let path = format!("/v1/intents/{id}/redact");
    let why = json!({ "reason": "request 17" });
    for key in [&api.agent, &api.reviewer, &api.auditor] {
        api.post(&path, key, why.clone()).await.is(403);
    }
    let got = api.post(&path, &api.admin, json!({})).await.is(400);
    assert_eq!(got.text("field"), "$.reason");
    let got = api.post(&path, &api.admin, why.clone()).await.is(409);
    let said = (got.text("error"), got.text("intent_id"), got.text("phase"));
    assert_eq!(said, ("not_over", &*id, "held"));
    let unknown = "/v1/intents/int_0000000000000001/redact";
    assert_eq!(api.post(unknown, &api.admin, why).await.is(404).text("error"), "Intent not found");
    let kept = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200);
    assert_ne!(kept.body["payload"], Value::Null);
}
