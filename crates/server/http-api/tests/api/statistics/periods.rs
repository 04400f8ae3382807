//! The period that statistics cover, and who may read them.

use types::limits::PAGE_LOOKS_MAX;

use super::*;
use crate::support::bearer;

async fn submit_many(api: &TestApi, key: &str, count: usize) {
    let line = format!("{}\n", json!({ "resource": "shop.refund", "payload": { "amount": 1 } }));
    let request = bearer(axum::http::Request::post("/v1/intents/batch"), key)
        .header("Content-Type", "application/x-ndjson");
    api.send(request.body(line.repeat(count).into())).await.is(200);
}

#[tokio::test]
async fn a_reading_that_stops_early_is_exact_for_the_period_that_it_names() {
    let api = TestApi::policed(&[("a", &shop(&["require_approval: always"]))]).await;
    let start = api.log.leader_ms();
    for _ in 0..10 {
        api.log.advance_ms(MINUTE_MS);
        let ids = [refund(&api, 1).await, refund(&api, 2).await, refund(&api, 3).await];
        decide(&api, &ids[0], "approve").await;
    }
    let since = format!("since={}", iso(start + 1));
    // Each minute has five entries: three submissions, a vote and its effect.
    for (entries, minutes) in [(1, 1), (5, 1), (6, 2), (23, 5), (46, 10), (1_000, 10)] {
        let found = statistics(&api, &format!("{since}&max_entries={entries}")).await;
        let is_complete = minutes == 10;
        let covered = if is_complete { start + 1 } else { start + (11 - minutes) * MINUTE_MS };
        assert_eq!(found["complete"], is_complete, "{entries}");
        assert_eq!(found["covered_since"], iso(covered), "{entries}");
        let expected = format!("approved={minutes} waiting={}", 2 * minutes);
        assert_eq!(counters(&found["reviews"]), expected, "{entries}");
    }
}

#[tokio::test]
async fn an_intent_counts_in_the_period_of_its_submission() {
    let api = TestApi::policed(&[("a", &shop(&["require_approval: always"]))]).await;
    let id = refund(&api, 1).await;
    api.log.advance_ms(MINUTE_MS);
    decide(&api, &id, "approve").await;
    api.log.advance_ms(MINUTE_MS);
    decide(&api, &id, "cancel").await;
    let all = statistics(&api, "").await;
    assert_eq!(counters(&all["reviews"]), "approved=1");
    assert_eq!(all["time_to_decide"]["median_ms"], MINUTE_MS);
    let later = statistics(&api, &format!("since={}", iso(api.log.leader_ms() - MINUTE_MS))).await;
    assert_eq!(counters(&later["reviews"]), "");
    assert_eq!((&later["rules"], &later["time_to_decide"]["p90_ms"]), (&json!([]), &Value::Null));
}

#[tokio::test]
async fn a_long_log_is_read_in_slices_and_other_namespaces_are_skipped() {
    let api = TestApi::policed(&[("a", &shop(&["block_when: payload.amount > 5"]))]).await;
    let made = api.post("/v1/namespaces", &api.admin, json!({ "name": "blue" })).await.is(201);
    let blue = made.body["admin"]["apiKey"].as_str().unwrap();
    submit_many(&api, blue, 2).await;
    let batches = PAGE_LOOKS_MAX / 1_000 + 1;
    for _ in 0..batches {
        api.log.advance_ms(1);
        submit_many(&api, &api.agent, 1_000).await;
    }
    submit_many(&api, blue, 1).await;
    let own = statistics(&api, "").await;
    assert_eq!(counters(&own["decisions"]), format!("allowed={}", batches * 1_000));
    assert_eq!(own["agents_total"], 1);

    let theirs = api.get("/v1/statistics?max_entries=1000", blue).await.is(200).body;
    assert_eq!(counters(&theirs["decisions"]), "held=3");
    assert_eq!((&theirs["complete"], &theirs["policy_version"]), (&json!(true), &json!(0)));
    let built_in = rule(&theirs, "no_policy");
    assert_eq!((&built_in["active"], &built_in["rule"]["gate"]), (&json!(true), &Value::Null));
    assert_eq!(api.get("/v1/policy-rules", blue).await.is(200).body["gates"], json!([]));
    assert_eq!(api.get("/v1/policy-history", blue).await.is(200).body["versions"], json!([]));
}

#[tokio::test]
async fn only_those_who_may_read_the_audit_log_get_an_answer() {
    let api = TestApi::open().await;
    let [worker, operator] =
        [api.register("w", "worker").await, api.register("o", "operator").await];
    for path in ["/v1/statistics", "/v1/policy-rules", "/v1/policy-history"] {
        for key in [&api.agent, &worker.1, &operator.1] {
            api.get(path, key).await.is(403);
        }
        for key in [&api.reviewer, &api.auditor, &api.admin] {
            api.get(path, key).await.is(200);
        }
        api.get(path, "").await.is(401);
    }
}

#[tokio::test]
async fn a_parameter_that_is_not_valid_is_named() {
    let api = TestApi::open().await;
    for (query, field) in [
        ("since=yesterday", "since"),
        ("interval=0s", "interval"),
        ("interval=1500ms", "interval"),
        ("interval=10s", "interval"),
        ("max_entries=0", "max_entries"),
        ("max_entries=10000001", "max_entries"),
    ] {
        let got = api.get(&format!("/v1/statistics?{query}"), &api.auditor).await;
        assert_eq!(got.is(400).text("field"), field, "{query}");
    }
    for query in ["since=1970-01-01", "since=2999-01-01"] {
        assert_eq!(statistics(&api, query).await["complete"], true, "{query}");
    }
}
