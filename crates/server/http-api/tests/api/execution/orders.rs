//! Execution orders over HTTP: issued once, shown to authorized callers, reported by token or key.

use serde_json::{Value, json};

use crate::support::{BASIC, TestApi, TestResponse, basic};

const FIFTEEN_MINUTES_MS: u64 = 15 * 60 * 1_000;

async fn api() -> TestApi {
    TestApi::policed(&[("basic", BASIC)]).await
}

/// An allowed intent and its order.
async fn ordered(api: &TestApi) -> (String, TestResponse) {
    let id = api.submit(basic(1)).await;
    let path = format!("/v1/intents/{id}/execute");
    let order = api.post(&path, &api.agent, json!({})).await.is(201);
    (id, order)
}

#[tokio::test]
async fn an_order_has_the_shape_that_workers_know() {
    let api = api().await;
    let (id, order) = ordered(&api).await;
    assert_eq!(order.text("intent_id"), id);
    assert_eq!(order.body["executionId"], order.body["execution_id"]);
    assert!(order.text("executionId").starts_with("exe_"));
    let token = order.text("execution_token");
    assert!(token.starts_with("gex_") && token.len() == 44, "{token}");
    assert_eq!(order.text("mode"), "runner_exec");
    assert_eq!(order.text("status"), "scheduled");
    assert_eq!((&order.body["executed_at"], &order.body["result"]), (&Value::Null, &Value::Null));
    assert!(order.body["fence"].as_u64().is_some_and(|fence| fence > 0));
    let read = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200);
    assert_eq!((read.text("status"), read.text("phase")), ("scheduled", "claimed"));
    assert_eq!(read.body["execution_id"], order.body["executionId"]);
    let again = api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await;
    let again = again.is(409);
    assert_eq!(again.text("error"), "Intent cannot be executed — current status: scheduled");
    assert_eq!(again.text("status"), "scheduled");
}

#[tokio::test]
async fn a_lost_order_is_found_again_with_its_token() {
    let api = api().await;
    let id = api.submit(basic(1)).await;
    let path = format!("/v1/intents/{id}/execute");
    let first = api.post_once(&path, &api.agent, "once", &json!({})).await.is(201);
    let second = api.post_once(&path, &api.agent, "once", &json!({})).await.is(201);
    assert_eq!(second.header("idempotency-replayed"), "true");
    assert_eq!(second.body, first.body);
    let path = format!("/v1/executions/{}", first.text("executionId"));
    let read = api.get(&path, &api.agent).await.is(200);
    for (name, value) in read.body.as_object().unwrap() {
        assert_eq!(&first.body[name], value, "{name}");
    }
    assert_eq!(read.text("execution_token"), first.text("execution_token"));
}

#[tokio::test]
async fn only_the_intents_agent_and_admins_hold_the_token() {
    let api = api().await;
    let (id, order) = ordered(&api).await;
    let path = format!("/v1/executions/{}", order.text("executionId"));
    let (_, stranger) = api.register("stranger", "agent").await;
    api.get(&path, &stranger).await.is(403);
    for reader in [&api.reviewer, &api.auditor] {
        let read = api.get(&path, reader).await.is(200);
        assert_eq!(read.body["execution_token"], Value::Null);
    }
    assert!(!api.get(&path, &api.admin).await.is(200).text("execution_token").is_empty());
    api.get("/v1/executions/exe_0000000000000000", &api.agent).await.is(404);
    api.get("/v1/executions/nonsense", &api.agent).await.is(404);
    let other = api.submit(basic(1)).await;
    let execute = format!("/v1/intents/{other}/execute");
    api.post(&execute, &stranger, json!({})).await.is(403);
    api.post(&execute, &api.reviewer, json!({})).await.is(403);
    let trail = api.get(&format!("/v1/intents/{id}/audit"), &api.agent).await.is(200);
    let last = trail.body["events"].as_array().unwrap().last().unwrap();
    assert_eq!(last["event_type"], "execution_requested");
    assert_eq!(last["metadata"]["executionId"], order.body["executionId"]);
}

#[tokio::test]
async fn a_held_intent_is_not_handed_out_and_an_expired_one_is_gone() {
    let api = api().await;
    let held = api.submit(basic(500)).await;
    let path = format!("/v1/intents/{held}/execute");
    let no = api.post(&path, &api.agent, json!({})).await.is(409);
    assert_eq!(no.text("status"), "pending_approval");
    assert!(no.body.get("hint").is_some());
    let allowed = api.submit(basic(1)).await;
    api.log.advance_ms(3_600_000);
    let path = format!("/v1/intents/{allowed}/execute");
    let gone = api.post(&path, &api.agent, json!({})).await.is(410);
    assert_eq!((gone.text("error"), gone.text("status")), ("Intent expired", "expired"));
    let none = api.post("/v1/intents/int_00/execute", &api.agent, json!({})).await.is(404);
    assert_eq!(none.text("error"), "Intent not found");
}

#[tokio::test]
async fn a_report_ends_the_intent_once() {
    let api = api().await;
    let (id, order) = ordered(&api).await;
    let token = order.text("execution_token").to_owned();
    let path = format!("/v1/executions/{}/report", order.text("executionId"));
    let done = json!({"status": "succeeded", "result": {"rows": 1}, "executed_at":
        "2026-11-22T12:18:48.634Z"});
    let wrong = api.post(&path, "gex_00", done.clone()).await.is(401);
    assert_eq!(wrong.text("error"), "Invalid execution token or API key");
    api.post(&path, "", done.clone()).await.is(401);
    let bad = api.post(&path, &token, json!({"status": "maybe"})).await.is(400);
    assert_eq!(bad.text("error"), "status must be succeeded or failed");
    let got = api.post(&path, &token, done.clone()).await.is(200);
    assert_eq!((got.text("status"), &got.body["result"]), ("succeeded", &json!({"rows": 1})));
    assert_eq!(got.text("executed_at"), "2026-11-22T12:18:48.634Z");
    assert_eq!(api.post(&path, &token, done).await.is(200).body, got.body);
    let other = api.post(&path, &api.admin, json!({"status": "failed"})).await.is(409);
    assert_eq!(other.text("error"), "already_reported");
    let read = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200);
    assert_eq!(read.text("status"), "succeeded");
    let events = read.body["auditTrail"].as_array().unwrap();
    assert_eq!(events.last().unwrap()["event_type"], "execution_succeeded");
    assert_eq!(events.last().unwrap()["metadata"]["result"], json!({"rows": 1}));
}

#[tokio::test]
async fn null_counts_as_absent_and_a_time_may_be_a_number() {
    let api = api().await;
    let id = api.submit(basic(1)).await;
    let path = format!("/v1/intents/{id}/execute");
    let order = api.post(&path, &api.agent, json!({ "mode": null })).await.is(201);
    assert_eq!(order.text("mode"), "runner_exec");
    let path = format!("/v1/executions/{}/report", order.text("executionId"));
    let token = order.text("execution_token");
    for wrong in [json!("noon"), json!(true), json!(-5)] {
        let body = json!({ "status": "succeeded", "executed_at": wrong });
        assert_eq!(api.post(&path, token, body).await.is(400).text("field"), "$.executed_at");
    }
    let body = json!({
        "status": "succeeded", "result": null, "effect": null,
        "executed_at": 1_795_349_928_634_u64,
    });
    let got = api.post(&path, token, body).await.is(200);
    assert_eq!(got.text("executed_at"), "2026-11-22T12:18:48.634Z");

    let id = api.submit(basic(1)).await;
    let order = api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await;
    let path = format!("/v1/executions/{}/report", order.is(201).text("executionId"));
    let body =
        json!({ "status": "succeeded", "result": null, "effect": null, "executed_at": null });
    let got = api.post(&path, &api.agent, body).await.is(200);
    assert!(got.body["executed_at"].is_string());
}

#[tokio::test]
async fn silence_is_doubt_and_a_person_ends_it() {
    let api = api().await;
    let (id, order) = ordered(&api).await;
    api.log.advance_ms(FIFTEEN_MINUTES_MS);
    api.tick().await;
    let read = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200);
    assert_eq!((read.text("status"), read.text("phase")), ("in_doubt", "in_doubt"));
    let shown = format!("/v1/executions/{}", order.text("executionId"));
    let shown = api.get(&shown, &api.agent).await.is(200);
    assert_eq!(shown.text("status"), "expired");
    let path = format!("/v1/intents/{id}/resolve");
    let word = json!({"outcome": "failed", "effect": "none", "reason": "the CRM shows nothing"});
    api.post(&path, &api.agent, word.clone()).await.is(403);
    for (field, value) in [("outcome", json!("perhaps")), ("effect", json!("much"))] {
        let mut bad = word.clone();
        bad[field] = value;
        let no = api.post(&path, &api.reviewer, bad).await.is(400);
        assert_eq!(no.text("field"), format!("$.{field}"));
    }
    let both = json!({ "outcome": "succeeded", "effect": "partial", "reason": "half is there" });
    let no = api.post(&path, &api.reviewer, both).await.is(400);
    assert_eq!(no.text("field"), "$.effect");
    let done = api.post(&path, &api.reviewer, word.clone()).await.is(200);
    assert_eq!((done.text("status"), done.text("effect")), ("failed", "none"));
    let again = api.post(&path, &api.reviewer, word).await.is(409);
    assert_eq!(again.text("error"), "not_in_doubt");

    // Without an effect the stored default is shown.
    let (id, _) = ordered(&api).await;
    api.log.advance_ms(FIFTEEN_MINUTES_MS);
    api.tick().await;
    let word = json!({ "outcome": "failed", "reason": "nobody can tell" });
    let done = api.post(&format!("/v1/intents/{id}/resolve"), &api.reviewer, word).await.is(200);
    assert_eq!(done.text("effect"), "unknown");
}

#[tokio::test]
async fn an_agent_that_asks_for_a_lease_keeps_it_by_heartbeats() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let intent = format!("/v1/intents/{}", api.submit(basic(5)).await);
    let execute = format!("{intent}/execute");
    api.post(&execute, &api.agent, json!({ "lease": "1s" })).await.is(400);
    let order = api.post(&execute, &api.agent, json!({ "lease": "10s" })).await.is(201);
    let at = |verb: &str| format!("/v1/executions/{}/{verb}", order.text("execution_id"));
    for (silence_ms, status, phase) in
        [(7_000, 200, "claimed"), (7_000, 200, "claimed"), (11_000, 409, "in_doubt")]
    {
        api.log.advance_ms(silence_ms);
        api.tick().await;
        api.post(&at("heartbeat"), &api.agent, json!({})).await.is(status);
        assert_eq!(api.get(&intent, &api.agent).await.text("phase"), phase);
    }
    api.post(&at("report"), &api.agent, json!({ "status": "succeeded" })).await.is(200);
}

#[tokio::test]
async fn a_reported_doubt_stops_equal_calls_until_it_is_settled() {
    let api = api().await;
    let mut call = basic(5);
    call["join"] = json!(true);
    let id = api.submit(call.clone()).await;
    let order = api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await.is(201);
    let (path, token) =
        (format!("/v1/executions/{}", order.text("execution_id")), order.text("execution_token"));
    let (report, result) = (format!("{path}/report"), json!({ "error": "TimeoutError" }));
    let doubt = json!({ "status": "in_doubt", "result": result });
    for _ in 0..2 {
        let got = api.post(&report, token, doubt.clone()).await.is(200);
        assert_eq!((got.text("status"), &got.body["result"]), ("in_doubt", &result));
    }
    assert_eq!(api.get(&path, &api.agent).await.body["result"], result);
    let repeat = api.post("/v1/intents", &api.agent, call.clone()).await.is(200);
    assert_eq!((repeat.text("intentId"), repeat.text("phase")), (&*id, "in_doubt"));
    let trail = api.get(&format!("/v1/intents/{id}/audit"), &api.agent).await.body.to_string();
    assert_eq!(trail.matches("reported as unknown: TimeoutError").count(), 1, "{trail}");
    api.post(&report, token, json!({ "status": "failed" })).await.is(200);
    assert_eq!(api.post(&report, token, doubt).await.is(409).text("error"), "already_reported");
    assert_ne!(api.submit(call).await, id);
}

#[tokio::test]
async fn secrets_in_a_result_are_masked_for_all_but_its_agent() {
    let api = api().await;
    let (id, order) = ordered(&api).await;
    let path = format!("/v1/executions/{}", order.text("executionId"));
    let secret = "aB3dE5gH7j".repeat(4);
    let result = json!({ "error": format!("PORT=80\nPAY=sk_live_{secret}") });
    for status in ["in_doubt", "failed"] {
        let report = json!({ "status": status, "result": result });
        api.post(&format!("{path}/report"), &api.agent, report).await.is(200);
        assert_eq!(api.get(&path, &api.agent).await.is(200).body["result"], result);
        let reads = [
            (path.clone(), &api.reviewer),
            (path.clone(), &api.admin),
            (format!("/v1/intents/{id}"), &api.reviewer),
            (format!("/v1/intents/{id}/audit"), &api.auditor),
            (format!("/v1/audit/entries?intent={id}"), &api.auditor),
        ];
        for (path, reader) in reads {
            let shown = api.get(&path, reader).await.is(200).body.to_string();
            assert!(shown.contains("PAY=sk_live_****") && !shown.contains(&secret), "{path}");
        }
    }
}
