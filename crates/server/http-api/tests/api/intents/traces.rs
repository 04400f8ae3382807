//! The trace context of a submit is stored and shown, also by a node that exports no spans.

use axum::body::Body;
use axum::http::Request;
use serde_json::{Value, json};

use crate::support::{BASIC, TestApi, basic, bearer};

const TRACE_ID: &str = "0af7651916cd43dd8448eb211c80319c";
const FIRST: &str = "00-0af7651916cd43dd8448eb211c80319c-00f067aa0ba902b7-01";
const SECOND: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-b7ad6b7169203331-00";

async fn submit(api: &TestApi, body: &Value, traceparents: &[&str]) -> String {
    let request = bearer(Request::post("/v1/intents"), &api.agent);
    let request =
        traceparents.iter().fold(request, |request, one| request.header("traceparent", *one));
    let request = request.header("Content-Type", "application/json");
    api.send(request.body(Body::from(body.to_string()))).await.is(200).text("intentId").into()
}

async fn stored(api: &TestApi, id: &str) -> Value {
    api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200).body["traceparent"].clone()
}

#[tokio::test]
async fn one_valid_header_is_stored_and_others_are_ignored() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let cases: [(&[&str], _); 5] = [
        (&[FIRST], json!(FIRST)),
        (&[SECOND], json!(SECOND)),
        (&[], Value::Null),
        (&["00-not-a-trace-01"], Value::Null),
        (&[FIRST, SECOND], Value::Null),
    ];
    for (sent, expected) in cases {
        let id = submit(&api, &basic(5), sent).await;
        assert_eq!(stored(&api, &id).await, expected, "{sent:?}");
    }
}

#[tokio::test]
async fn a_call_from_another_trace_joins_the_first() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let mut body = basic(500);
    body["join"] = json!(true);
    let id = submit(&api, &body, &[FIRST]).await;
    assert_eq!(submit(&api, &body, &[SECOND]).await, id);
    assert_eq!(stored(&api, &id).await, FIRST);
}

#[tokio::test]
async fn orders_and_audit_entries_name_the_trace() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = submit(&api, &basic(5), &[FIRST]).await;
    let order = api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await;
    assert_eq!(order.is(201).text("traceparent"), FIRST);
    let log = api.get(&format!("/v1/audit/entries?intent={id}"), &api.auditor).await.is(200);
    let entries = log.body["entries"].as_array().unwrap();
    assert_eq!(entries.iter().map(|entry| &entry["trace_id"]).collect::<Vec<_>>(), [TRACE_ID; 2]);
}
