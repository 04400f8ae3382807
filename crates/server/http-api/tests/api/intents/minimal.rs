//! `Prefer: return=minimal` shortens the answer about an allowed intent, and no other answer.

use axum::body::Body;
use axum::http::Request;
use axum::http::request::Builder;
use serde_json::{Value, json};

use crate::intents::batch::ndjson;
use crate::support::{BASIC, TestApi, TestResponse, basic, bearer};

fn minimal(path: &str) -> Builder {
    Request::post(path).header("Prefer", "return=minimal")
}

async fn send(api: &TestApi, request: Builder, body: impl ToString) -> TestResponse {
    api.send(bearer(request, &api.agent).body(Body::from(body.to_string()))).await
}

fn names(answer: &Value) -> String {
    answer.as_object().unwrap().keys().cloned().collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn a_minimal_answer_is_a_part_of_the_full_answer_to_the_same_request() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let request = || minimal("/v1/intents").header("Idempotency-Key", "once");
    let short = send(&api, request(), basic(5)).await.is(200);
    let full = api.post_once("/v1/intents", &api.agent, "once", &basic(5)).await.is(200);
    assert_eq!(full.header("idempotency-replayed"), "true");
    assert_eq!(names(&short.body), "status intent_id phase revision audit_leaf reasons held_back");
    for (name, value) in short.body.as_object().unwrap() {
        assert_eq!(full.body.get(name), Some(value), "{name}");
    }
    let again = send(&api, request(), basic(5)).await.is(200);
    assert_eq!((again.header("idempotency-replayed"), &again.body), ("true", &short.body));
}

#[tokio::test]
async fn a_minimal_answer_keeps_the_order_the_warnings_and_a_freeze() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let claiming = || minimal("/v1/intents").header("Gate-Claim", "0123456789abcdef");
    let mut body = basic(5);
    body["expires_in"] = json!("soon");
    let got = send(&api, claiming(), body).await.is(200);
    assert_eq!(got.body["order"]["intent_id"], got.body["intent_id"]);
    assert_eq!(got.body["warnings"][0]["field"], "$.expires_in");
    assert!(got.body.get("intentId").is_none());

    let freeze = json!({ "scope": "resource", "match": "crm.import", "reason": "stop" });
    assert!(api.put("/v1/freezes", &api.admin, freeze).await.status < 300);
    let got = send(&api, claiming(), basic(6)).await.is(200);
    assert_eq!(
        names(&got.body),
        "status intent_id phase revision audit_leaf reasons held_back frozen_by"
    );
    assert_eq!(got.text("held_back"), "frozen");
}

#[tokio::test]
#[rustfmt::skip]
async fn only_an_allowed_intent_gets_a_minimal_answer_and_only_on_request() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let cases = [
        // path, Prefer, payload, records, is minimal
        ("/v1/intents", "return=minimal",                        "hello",     5,   true),
        ("/v1/intents", "wait=5, RETURN = \"minimal\"; a=b",     "hello",     5,   true),
        ("/v1/intents", "return=representation, return=minimal", "hello",     5,   false),
        ("/v1/intents", "a; return=minimal",                     "hello",     5,   false),
        ("/v1/intents", "minimal",                               "hello",     5,   false),
        ("/v1/intents", "return=minimal",                        "hello",     500, false),
        ("/v1/intents", "return=minimal",                        "guarantee", 5,   false),
        ("/v1/propose", "return=minimal",                        "hello",     5,   false),
    ];
    for (path, prefer, payload, records, is_minimal) in cases {
        let mut body = basic(records);
        body["payload"] = json!(payload);
        let got = send(&api, Request::post(path).header("Prefer", prefer), &body).await.is(200);
        assert_eq!(got.body.get("intentId").is_none(), is_minimal, "{path} {prefer} {body}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_request_for_a_proof_gets_the_full_answer() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let got = send(&api, minimal("/v1/intents?proof=1"), basic(5)).await.is(200);
    assert!(got.body.get("audit_proof").is_some(), "{}", got.body);
}

#[tokio::test]
async fn a_batch_shortens_the_lines_of_allowed_intents() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let mut once = basic(5);
    once["request_key"] = json!("once");
    let body = ndjson(&[once.clone(), basic(500), json!({ "resource": 5 }), once]);
    let lines = send(&api, minimal("/v1/intents/batch"), body).await.is(200).body;
    assert_eq!(
        names(&lines[0]),
        "status gate_index gate_term answer_status intent_id phase revision audit_leaf reasons \
         held_back"
    );
    assert_eq!(
        (&lines[0]["status"], &lines[0]["answer_status"]),
        (&json!(200), &json!("approved"))
    );
    assert!(lines[1]["approval_digest"].is_string());
    assert_eq!(lines[2]["status"], 400);
    assert_eq!(lines[3]["idempotency_replayed"], true);
    assert_eq!(lines[3]["intent_id"], lines[0]["intent_id"]);
}
