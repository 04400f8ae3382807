//! The fields in `metadata.http.ignored` do not count when a repeat is compared.

use serde_json::{Value, json};

use crate::old_rows::applied_at;
use crate::support::{TestApi, TestResponse};

async fn open() -> TestApi {
    let gates = "gates: [{name: pay, resource: pay, policies: [{require_approval: always}]}]";
    TestApi::policed(&[("pay", gates)]).await
}

fn payment(amount: u64, time: u64) -> Value {
    json!({ "amount": amount, "sent": { "at": time } })
}

async fn submit(api: &TestApi, payload: &Value, ignored: &[&str]) -> TestResponse {
    let metadata = json!({ "http": { "ignored": ignored } });
    let body = json!({ "resource": "pay", "payload": payload, "metadata": metadata, "join": true });
    api.post("/v1/intents?repeat_window=1h", &api.agent, body).await
}

/// Approves an intent and makes its write. Returns the execution order.
async fn carry_out(api: &TestApi, intent: &TestResponse) -> TestResponse {
    let path = |action| format!("/v1/intents/{}/{action}", intent.text("intentId"));
    api.post(&path("approve"), &api.reviewer, json!({})).await.is(200);
    let order = api.post(&path("execute"), &api.agent, json!({})).await.is(201);
    let report = format!("/v1/executions/{}/report", order.text("execution_id"));
    api.post(&report, &api.agent, json!({ "status": "succeeded" })).await.is(200);
    order
}

#[tokio::test]
#[rustfmt::skip]
async fn a_repeat_may_differ_only_in_its_ignored_fields() {
    let cases: [(&[&str], Value, bool); 6] = [
        // ignored fields, the second payload, whether it repeats the first
        (&["/sent/at"], payment(5, 2),          true),
        (&["/sent"],    payment(5, 2),          true),
        (&["/sent/at"], payment(6, 1),          false),
        (&["/sent/at"], json!({ "amount": 5 }), false),
        (&["/other"],   payment(5, 2),          false),
        (&[],           payment(5, 2),          false),
    ];
    for (ignored, second, is_repeat) in cases {
        let api = open().await;
        let first = submit(&api, &payment(5, 1), ignored).await.is(200);
        let again = submit(&api, &second, ignored).await.is(200);
        let has_joined = again.text("intentId") == first.text("intentId");
        assert_eq!(has_joined, is_repeat, "{ignored:?}, {second}");
        assert_eq!(carry_out(&api, &first).await.body["payload"], payment(5, 1));
        submit(&api, &second, ignored).await.is(if is_repeat { 409 } else { 200 });
    }
}

#[tokio::test]
async fn an_equal_repeat_is_recognised_through_an_upgrade() {
    let api = open().await;
    let send = async |time| submit(&api, &payment(5, time), &["/sent/at"]).await;
    let (done, held) =
        applied_at(&api, 16, async { (send(1).await.is(200), send(2).await.is(200)) }).await;
    assert_ne!(done.text("intentId"), held.text("intentId"), "level 16 compared every field");
    applied_at(&api, 16, carry_out(&api, &done)).await;
    send(1).await.is(409);
    assert_eq!(send(2).await.text("intentId"), held.text("intentId"));
}
