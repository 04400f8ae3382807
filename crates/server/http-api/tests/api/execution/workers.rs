//! Workers over HTTP: claims by destination, long polls, heartbeats and reports.

use futures::future::join_all;
use serde_json::{Value, json};

use crate::support::{BASIC, TestApi, TestResponse, basic};

const CLAIM: &str = "/v1/executions/claim";

async fn api() -> (TestApi, String) {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let (_, worker) = api.register("hand", "worker").await;
    (api, worker)
}

/// A path of the order in an answer.
fn path(order: &TestResponse, verb: &str) -> String {
    format!("/v1/executions/{}/{verb}", order.text("execution_id"))
}

#[tokio::test]
async fn a_claimed_order_has_all_that_the_work_needs() {
    let (api, worker) = api().await;
    let mut intent = basic(2);
    intent["payload"] = json!({ "records": [{ "id": 1 }, { "id": 2 }], "big": 1.50 });
    intent["metadata"] = json!({ "list": "spring" });
    let id = api.submit(intent).await;
    let order = api.post(CLAIM, &worker, json!({ "destinations": ["crm.*"] })).await.is(201);
    let other = api.submit(basic(1)).await;
    let execute = format!("/v1/intents/{other}/execute");
    let asked_for = api.post(&execute, &api.agent, json!({})).await.is(201);
    for (name, value) in asked_for.body.as_object().unwrap() {
        assert!(order.body.get(name).is_some(), "{name}: {value}, as execute answers");
    }
    assert_eq!((order.text("intent_id"), order.text("mode")), (id.as_str(), "external_pull"));
    assert_eq!((order.text("resource"), order.text("destination")), ("crm.import", "crm.import"));
    assert_eq!(order.body["payload"]["records"][1]["id"], 2);
    assert_eq!(order.body["metadata"], json!({ "list": "spring" }));
    assert_eq!(order.body["record_count"], 2);
    assert_eq!(asked_for.body["lease_expires_at"], Value::Null);
    let token = order.text("execution_token");
    let beat = api.post(&path(&order, "heartbeat"), token, json!({})).await.is(200);
    assert_eq!(beat.body["expires_at"], order.body["expires_at"]);
    assert!(beat.text("lease_expires_at") >= order.text("lease_expires_at"));
    let done = json!({ "status": "succeeded" });
    api.post(&path(&order, "report"), token, done).await.is(200);
    let over = api.post(&path(&order, "heartbeat"), token, json!({})).await.is(409);
    assert_eq!((over.text("error"), over.text("phase")), ("order_over", "succeeded"));
}

#[tokio::test]
async fn who_may_not_claim_and_what_cannot_be_asked_is_refused() {
    let (api, worker) = api().await;
    api.submit(basic(1)).await;
    for key in [&api.agent, &api.reviewer, &api.auditor] {
        api.post(CLAIM, key, json!({})).await.is(403);
    }
    api.post(CLAIM, "", json!({})).await.is(401);
    #[rustfmt::skip]
    let cases = [
        (json!({ "wait": "61s" }),                        "$.wait"),
        (json!({ "wait": 30 }),                           "$.wait"),
        (json!({ "lease": "4s" }),                        "$.lease"),
        (json!({ "lease": "16m" }),                       "$.lease"),
        (json!({ "destinations": "crm.import" }),         "$.destinations"),
        (json!({ "destinations": ["crm.import", ""] }),   "$.destinations[1]"),
        (json!({ "destinations": vec!["x"; 65] }),        "$.destinations"),
        (json!({ "destination": ["crm.import"] }),        "$.destination"),
    ];
    for (body, field) in cases {
        let got = api.post(CLAIM, &worker, body.clone()).await.is(400);
        assert_eq!(got.text("field"), field, "{body}");
    }
    let order = api.post(CLAIM, &api.admin, json!({ "lease": "5s" })).await.is(201);
    let beat = path(&order, "heartbeat");
    let wrong = api.post(&beat, "gex_00", json!({})).await.is(401);
    assert_eq!(wrong.text("error"), "Invalid execution token or API key");
    api.post(&beat, &worker, json!({})).await.is(403);
    let body = json!({ "lease": "60s" });
    assert_eq!(api.post(&beat, &api.admin, body).await.is(400).text("field"), "$.lease");
    api.post("/v1/executions/exe_00/heartbeat", &api.admin, json!({})).await.is(404);
}

#[tokio::test]
async fn a_worker_sees_what_it_holds_and_nothing_else() {
    let (api, worker) = api().await;
    let ids = [api.submit(basic(1)).await, api.submit(basic(1)).await];
    let order = api.post(CLAIM, &worker, json!({})).await.is(201);
    assert_eq!(order.text("intent_id"), ids[0], "the oldest");
    for (id, status) in [(&ids[0], 200), (&ids[1], 403)] {
        for of in ["", "/audit", "/decision"] {
            api.get(&format!("/v1/intents/{id}{of}"), &worker).await.is(status);
        }
    }
    let (_, other) = api.register("other hand", "worker").await;
    let read = format!("/v1/executions/{}", order.text("execution_id"));
    let read = [api.get(&read, &worker).await.is(200), api.get(&read, &other).await.is(403)];
    assert_eq!(read[0].body["execution_token"], order.body["execution_token"]);
    let list = api.get("/v1/intents", &worker).await;
    assert_eq!(list.body["count"].as_u64().unwrap_or(0), 0, "{}", list.body);
    api.post("/v1/intents", &worker, basic(1)).await.is(403);
    let execute = format!("/v1/intents/{}/execute", ids[1]);
    api.post(&execute, &worker, json!({})).await.is(403);
}

#[tokio::test]
async fn a_worker_gets_only_what_it_is_registered_for() {
    let (api, _) = api().await;
    let register = |name: &str, destinations: Value| {
        let body = json!({ "name": name, "role": "worker", "allowed_destinations": destinations });
        api.post("/v1/agents/register", &api.admin, body)
    };
    let mailer = register("mailer", json!(["mail", "post.*"])).await.is(201);
    let importer = register("importer", json!(["crm.*"])).await.is(201);
    api.submit(basic(1)).await;
    let body = json!({ "destinations": ["crm.import"] });
    api.post(CLAIM, mailer.text("apiKey"), body.clone()).await.is(403);
    api.post(CLAIM, mailer.text("apiKey"), json!({})).await.is(204);
    api.post(CLAIM, importer.text("apiKey"), body).await.is(201);
}

#[tokio::test]
async fn a_claim_waits_until_there_is_something_or_its_time_is_over() {
    let (api, worker) = api().await;
    let wait = |span: &str| api.post(CLAIM, &worker, json!({ "wait": span }));
    assert_eq!(wait("20ms").await.is(204).body, Value::Null);
    let (order, id) = tokio::join!(wait("60s"), api.submit(basic(1)));
    assert_eq!(order.is(201).text("intent_id"), id);

    let held = api.submit(basic(500)).await;
    let newer = api.submit(basic(1)).await;
    assert_eq!(wait("0s").await.is(201).text("intent_id"), newer);
    let approve = format!("/v1/intents/{held}/approve");
    api.post(&approve, &api.reviewer, json!({})).await.is(200);
    assert_eq!(wait("0s").await.is(201).text("intent_id"), held, "older than the scan position");

    let freeze = json!({ "scope": "namespace", "reason": "outage" });
    let freeze = api.put("/v1/freezes", &api.admin, freeze).await.is(201);
    let frozen = api.submit(basic(1)).await;
    wait("0s").await.is(204);
    let unfreeze = format!("/v1/freezes/{}/unfreeze", freeze.text("id"));
    let (order, _) = tokio::join!(wait("60s"), api.post(&unfreeze, &api.admin, json!({})));
    assert_eq!(order.is(201).text("intent_id"), frozen);
}

#[tokio::test]
async fn each_of_those_who_wait_gets_an_order_of_its_own() {
    let (api, worker) = api().await;
    let claims = join_all((0..20).map(|_| api.post(CLAIM, &worker, json!({ "wait": "60s" }))));
    let submits = join_all((0..20).map(|_| api.submit(basic(1))));
    let (orders, mut ids) = tokio::join!(claims, submits);
    let mut claimed: Vec<String> =
        orders.into_iter().map(|order| order.is(201).text("intent_id").to_owned()).collect();
    claimed.sort();
    ids.sort();
    assert_eq!(claimed, ids);
}

#[tokio::test]
async fn a_thousand_claims_and_reports_of_one_intent_give_one_order_and_one_outcome() {
    let (api, worker) = api().await;
    let id = api.submit(basic(1)).await;
    let patterns = ["*", "crm.*", "crm.import", "crm.i*"];
    let claims = (0..1_000).map(|number| {
        let key = if number % 2 == 0 { &worker } else { &api.admin };
        api.post(CLAIM, key, json!({ "destinations": [patterns[number % patterns.len()]] }))
    });
    let answers = join_all(claims).await;
    let orders: Vec<&TestResponse> = answers.iter().filter(|answer| answer.status == 201).collect();
    assert_eq!(orders.len(), 1);
    assert!(answers.iter().all(|answer| matches!(answer.status, 201 | 204)));
    let (report, token) = (path(orders[0], "report"), orders[0].text("execution_token"));
    let reports = (0..1_000).map(|number| {
        let status = if number % 3 == 0 { "failed" } else { "succeeded" };
        api.post(&report, token, json!({ "status": status }))
    });
    let answers = join_all(reports).await;
    let phase = api.get(&format!("/v1/intents/{id}"), &api.agent).await.is(200);
    for answer in &answers {
        match answer.status {
            200 => assert_eq!(answer.text("status"), phase.text("phase")),
            _ => assert_eq!(answer.text("error"), "already_reported"),
        }
    }
    let trail = phase.body["auditTrail"].as_array().unwrap();
    let ends = trail.iter().filter(|row| {
        let kind = row["event_type"].as_str().unwrap();
        matches!(kind, "execution_succeeded" | "execution_failed")
    });
    assert_eq!(ends.count(), 1);
}

#[tokio::test]
async fn a_thousand_times_executed_an_intent_has_one_order() {
    let (api, _) = api().await;
    let id = api.submit(basic(1)).await;
    let execute = format!("/v1/intents/{id}/execute");
    let asks = (0..1_000).map(|number| {
        let key = if number % 2 == 0 { &api.agent } else { &api.admin };
        api.post(&execute, key, json!({}))
    });
    let answers = join_all(asks).await;
    let orders: Vec<&TestResponse> = answers.iter().filter(|answer| answer.status == 201).collect();
    assert_eq!(orders.len(), 1);
    assert!(answers.iter().all(|answer| matches!(answer.status, 201 | 409)));
    let (report, token) = (path(orders[0], "report"), orders[0].text("execution_token"));
    api.post(&report, token, json!({ "status": "succeeded" })).await.is(200);
    api.post(&report, token, json!({ "status": "failed" })).await.is(409);
    api.post(&execute, &api.agent, json!({})).await.is(409);
}

#[tokio::test]
async fn a_lost_answer_is_found_again_and_what_was_not_claimed_goes_to_the_next() {
    let (api, worker) = api().await;
    let ids = [api.submit(basic(1)).await, api.submit(basic(1)).await];
    let body = json!({ "wait": "0s" });
    let first = api.post_once(CLAIM, &worker, "once", &body).await.is(201);
    let again = api.post_once(CLAIM, &worker, "once", &body).await.is(201);
    assert_eq!((again.header("idempotency-replayed"), &again.body), ("true", &first.body));
    let other = api.post_once(CLAIM, &worker, "once", &json!({ "wait": "1s" })).await.is(422);
    assert_eq!(other.text("error"), "idempotency_key_reused");

    api.log.full.store(true, std::sync::atomic::Ordering::SeqCst);
    api.post(CLAIM, &worker, body.clone()).await.is(503);
    api.log.full.store(false, std::sync::atomic::Ordering::SeqCst);
    let next = api.post_once(CLAIM, &worker, "next", &body).await.is(201);
    assert_eq!((first.text("intent_id"), next.text("intent_id")), (&*ids[0], &*ids[1]));
    let done = json!({ "status": "succeeded" });
    api.post(&path(&first, "report"), first.text("execution_token"), done).await.is(200);
    let over = api.post_once(CLAIM, &worker, "once", &body).await.is(409);
    assert_eq!(over.text("error"), "order_over", "a finished order cannot start again");
    api.post_once(CLAIM, &worker, "none", &body).await.is(204);
}

#[tokio::test]
async fn silence_ends_a_lease_and_the_token_reports_once_more() {
    let (api, worker) = api().await;
    let id = api.submit(basic(1)).await;
    let order = api.post(CLAIM, &worker, json!({ "lease": "10s" })).await.is(201);
    let token = order.text("execution_token");
    api.log.advance_ms(9_000);
    api.post(&path(&order, "heartbeat"), token, json!({})).await.is(200);
    api.log.advance_ms(9_000);
    api.tick().await;
    let shown = format!("/v1/intents/{id}");
    let read = || api.get(&shown, &api.agent);
    assert_eq!(read().await.text("phase"), "claimed");
    api.log.advance_ms(1_000);
    api.tick().await;
    assert_eq!(read().await.text("phase"), "in_doubt");
    let over = api.post(&path(&order, "heartbeat"), token, json!({})).await.is(409);
    assert_eq!((over.text("error"), over.text("phase")), ("order_over", "in_doubt"));
    let report = path(&order, "report");
    api.post(&report, token, json!({ "status": "succeeded" })).await.is(200);
    assert_eq!(read().await.text("phase"), "succeeded");
    api.post(&report, token, json!({ "status": "failed" })).await.is(409);
}
