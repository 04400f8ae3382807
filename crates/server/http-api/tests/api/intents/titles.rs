//! Titles, key fields and views in the detail, in lists, in the queue and behind a link.

use serde_json::{Value, json};
use types::limits::{DESCRIBED_BYTES_MAX, LIST_DESCRIBED_BYTES_MAX};

use crate::support::TestApi;

fn gates(keys: &str) -> String {
    format!("gates: [{{name: g, resource: '*', {keys} policies: [{{require_approval: always}}]}}]")
}

fn refund() -> Value {
    let payload = json!({ "customer": "cus_9", "amount": 61_234 });
    json!({ "resource": "billing.refund", "payload": payload, "context": { "reason": "late" } })
}

#[tokio::test]
async fn every_view_of_a_held_intent_has_the_same_title_and_key_fields() {
    let api = TestApi::policed(&[("g", &gates(""))]).await;
    let id = api.submit(refund()).await;
    let get = async |path: &str| api.get(path, &api.reviewer).await.is(200).body;
    let link = get(&format!("/v1/intents/{id}/approval-link")).await;
    let detail = get(&format!("/v1/intents/{id}")).await;
    let linked = api.get(link["path"].as_str().unwrap(), "").await.is(200).body;
    let key_fields =
        json!([{ "name": "amount", "value": "61234" }, { "name": "customer", "value": "cus_9" }]);
    for shown in [
        &detail,
        &linked,
        &get("/v1/intents").await["intents"][0],
        &get("/v1/queue/intents").await["intents"][0],
        &get("/v1/queue").await["groups"][0]["sample"][0],
    ] {
        assert_eq!(shown["title"], "Refund 61234 to cus_9", "{shown}");
        assert_eq!((&shown["key_fields"], &shown["more_fields"]), (&key_fields, &json!(0)));
    }
    let parts = json!({ "amount": "/amount", "payee": "/customer" });
    assert_eq!(detail["view"], json!({ "kind": "money", "parts": parts, "marks": [] }));
    for name in ["payload", "view", "context", "metadata", "revised", "lookups", "budgets"] {
        assert_eq!(linked.get(name), detail.get(name), "{name}");
    }
}

#[tokio::test]
async fn a_new_title_in_the_policy_reaches_the_queue_and_keeps_the_digest() {
    let api = TestApi::policed(&[("g", &gates(""))]).await;
    api.submit(refund()).await;
    let first =
        async || api.get("/v1/queue/intents", &api.reviewer).await.body["intents"][0].take();
    let before = first().await;
    let policies = json!({ "policies": { "g": gates("title: 'Repay {{customer}}',") } });
    api.put("/v1/policies", &api.admin, policies).await.is(200);
    let after = first().await;
    assert_eq!(after["title"], "Repay cus_9");
    assert_eq!(after["approval_digest"], before["approval_digest"]);
}

#[tokio::test]
async fn nothing_of_an_erased_payload_is_left_in_a_title() {
    let api = TestApi::policed(&[("g", &gates("title: 'Repay {{customer}}',"))]).await;
    let path = format!("/v1/intents/{}", api.submit(refund()).await);
    api.post(&format!("{path}/reject"), &api.reviewer, json!({})).await.is(200);
    api.post(&format!("{path}/redact"), &api.admin, json!({ "reason": "asked" })).await.is(200);
    for path in [&path, "/v1/intents", "/v1/audit/entries?titles=true"] {
        let shown = api.get(path, &api.auditor).await.is(200).body.to_string();
        assert!(shown.contains("with a payload that was erased") && !shown.contains("cus_9"));
    }
}

#[tokio::test]
async fn an_audit_entry_has_the_title_of_its_revision_on_request() {
    let api = TestApi::policed(&[("g", &gates(""))]).await;
    let path = format!("/v1/intents/{}", api.submit(refund()).await);
    let digest = api.get(&path, &api.reviewer).await.body["approval_digest"].take();
    let payload = json!({ "customer": "cus_9", "amount": 5 });
    let revision = json!({ "payload": payload, "digest": digest, "reason": "too much" });
    api.post(&format!("{path}/revise"), &api.reviewer, revision).await.is(200);
    let titles = async |wanted: bool| {
        let path =
            format!("/v1/audit/entries?kind=intent_submitted,intent_revised&titles={wanted}");
        let page = api.get(&path, &api.auditor).await.is(200).body;
        json!([page["entries"][0]["title"], page["entries"][1]["title"]])
    };
    assert_eq!(titles(true).await, json!(["Refund 61234 to cus_9", "Refund 5 to cus_9"]));
    assert_eq!(titles(false).await, json!([null, null]));
}

#[tokio::test]
async fn a_list_stops_reading_payloads_at_its_limit() {
    let api = TestApi::policed(&[("g", &gates(""))]).await;
    api.submit(refund()).await;
    for at in 0..LIST_DESCRIBED_BYTES_MAX / DESCRIBED_BYTES_MAX {
        let payload = json!({ "at": at, "text": "x".repeat(DESCRIBED_BYTES_MAX) });
        api.submit(json!({ "resource": "notes", "payload": payload })).await;
    }
    let listed = api.get("/v1/intents", &api.auditor).await.is(200).body["intents"].take();
    let unread = listed.as_array().unwrap().last().unwrap();
    assert_eq!(unread["title"], "Call billing.refund");
    assert_eq!((&unread["more_fields"], &listed[0]["more_fields"]), (&Value::Null, &json!(2)));
}
