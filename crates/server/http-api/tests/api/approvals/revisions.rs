//! Revisions and joins over HTTP: what was approved is what an order has.

use serde_json::{Value, json};

use crate::support::{BASIC, TestApi, basic};

fn held(payload: Value) -> Value {
    let mut body = basic(500);
    body["payload"] = payload;
    body
}

#[tokio::test]
async fn an_order_has_the_revised_payload_and_the_trail_has_both() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let worker = api.register("importer", "worker").await.1;
    for by_claim in [false, true] {
        let id = api.submit(held(json!({ "amount": 900 }))).await;
        let at = |verb: &str| format!("/v1/intents/{id}{verb}");
        let payload: Value = serde_json::from_str(r#"{"amount":12345678901234567890.50}"#).unwrap();
        let changes =
            json!([{ "path": "$.amount", "before": "900", "after": "12345678901234567890.50" }]);
        let dry = json!({ "payload": payload, "dry_run": true });
        assert_eq!(api.post(&at("/revise"), &api.reviewer, dry).await.body["changes"], changes);
        assert_eq!(api.get(&at(""), &api.agent).await.body["revised"], Value::Null);

        let body = json!({ "payload": payload, "reason": "as quoted", "recordCount": 1 });
        let revised = api.post_once(&at("/revise"), &api.reviewer, "k", &body).await.is(200);
        let again = api.post_once(&at("/revise"), &api.reviewer, "k", &body).await.is(200);
        assert_eq!((&again.body, again.header("Idempotency-Replayed")), (&revised.body, "true"));
        let intent = api.get(&at(""), &api.agent).await.is(200).body;
        assert_eq!((&intent["phase"], &intent["revised"]["changes"]), (&json!("held"), &changes));
        let step = intent["auditTrail"].as_array().unwrap().last().unwrap();
        assert_eq!(
            (&step["event_type"], &step["actor"]),
            (&json!("intent_revised"), &json!("rita"))
        );
        assert_eq!(step["metadata"]["reason"], "as quoted");
        let first = api.get(&at("/revisions/1"), &api.auditor).await.is(200);
        assert_eq!(first.body["payload"], json!({ "amount": 900 }));
        api.get(&at("/revisions/3"), &api.auditor).await.is(404);

        let digest = json!({ "digest": revised.text("approval_digest") });
        api.post(&at("/approve"), &api.reviewer, digest).await.is(200);
        let order = match by_claim {
            true => api.post("/v1/executions/claim", &worker, json!({})).await.is(201),
            false => api.post(&at("/execute"), &api.agent, json!({})).await.is(201),
        };
        assert_eq!((&order.body["payload"], &order.body["revision"]), (&payload, &json!(2)));
        assert_eq!(order.text("run_by"), "caller");
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn what_cannot_be_a_revision_is_named() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let path = format!("/v1/intents/{}/revise", api.submit(basic(500)).await);
    let cases = [
        (&api.agent,    json!({ "payload": "hi" }),                  403, "forbidden"),
        (&api.auditor,  json!({ "payload": "hi", "dry_run": true }), 403, "forbidden"),
        (&api.reviewer, json!({}),                                   400, "invalid_request"),
        (&api.reviewer, json!({ "payload": "hi", "dryrun": true }),  400, "invalid_request"),
        (&api.reviewer, json!({ "payload": "hi", "resource": "x" }), 400, "invalid_request"),
        (&api.reviewer, json!({ "payload": "hi", "digest": "0" }), 409, "approval_digest_mismatch"),
        (&api.reviewer, json!({ "payload": "we guarantee" }),        409, "not_revised"),
    ];
    for (key, body, status, code) in cases {
        let got = api.post(&path, key, body.clone()).await.is(status);
        assert_eq!(got.body.get("code").unwrap_or(&got.body["error"]), code, "{body}");
    }
    let unknown = "/v1/intents/int_0000000000000001/revise";
    api.post(unknown, &api.reviewer, json!({ "payload": "hi" })).await.is(404);
}

#[tokio::test]
async fn a_redaction_erases_every_revision() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = api.submit(held(json!({ "name": "canary".repeat(400) }))).await;
    let at = |verb: &str| format!("/v1/intents/{id}{verb}");
    let body = json!({ "payload": { "name": "canary" }, "reason": "canary" });
    let revised = api.post(&at("/revise"), &api.reviewer, body).await.is(200);
    let digest = json!({ "digest": revised.text("approval_digest") });
    api.post(&at("/reject"), &api.reviewer, digest).await.is(200);
    api.post(&at("/redact"), &api.admin, json!({ "reason": "erasure" })).await.is(200);
    for path in ["", "/revisions/1", "/revisions/2"] {
        let text = api.get(&at(path), &api.auditor).await.is(200).body.to_string();
        assert!(text.contains("redacted") && !text.contains("canary"), "{path}: {text}");
    }
}

#[tokio::test]
async fn a_repeat_of_what_the_agent_sent_joins_the_revised_intent() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = api.submit(basic(500)).await;
    let path = format!("/v1/intents/{id}/revise");
    api.post(&path, &api.reviewer, json!({ "payload": "goodbye" })).await.is(200);
    let mut repeat = basic(500);
    repeat["join"] = json!(true);
    let joined = api.post("/v1/intents", &api.agent, repeat.clone()).await.is(200);
    assert_eq!((joined.text("intentId"), joined.text("status")), (&*id, "pending_approval"));
    assert_eq!((&joined.body["joined"], &joined.body["revision"]), (&json!(true), &json!(2)));
    assert!(joined.text("message").contains(&id), "{}", joined.body);
    repeat["join"] = json!("yes");
    assert_eq!(api.post("/v1/intents", &api.agent, repeat).await.is(400).text("field"), "$.join");
}
