//! What makes a submit the repeat of an earlier one: keys, joins, places and declared subjects.

use axum::body::Body;
use axum::http::Request;
use serde_json::{Value, json};

use super::batch::ndjson;
use crate::old_rows::applied_at;
use crate::support::{BASIC, TestApi, TestResponse, basic, bearer};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
const KEY: (&str, &str) = ("Idempotency-Key", "order-17");

async fn open() -> TestApi {
    TestApi::policed(&[("basic", BASIC)]).await
}

/// Gives the agent a new API key, and lets the old one expire.
async fn rotate(api: &mut TestApi) {
    let id = api.gate.authenticate(&api.agent).unwrap().agent.id;
    let (path, body) = (format!("/v1/agents/{id}/rotate-key"), json!({ "overlap_seconds": 1 }));
    api.agent = api.post(&path, &api.admin, body).await.is(201).text("apiKey").to_owned();
    pass_ms(api, 1_000).await;
}

async fn batch(api: &TestApi, query: &str, lines: &[Value]) -> TestResponse {
    let request = bearer(Request::post(format!("/v1/intents/batch?{query}")), &api.agent);
    let request = request.header("Content-Type", "application/x-ndjson");
    api.send(request.body(Body::from(ndjson(lines)))).await
}

fn with(mut body: Value, name: &str, value: Value) -> Value {
    body[name] = value;
    body
}

/// Claims an allowed intent, and reports this outcome.
async fn carry_out(api: &TestApi, id: &str, report: Value) {
    let order = api.post(&format!("/v1/intents/{id}/execute"), &api.agent, json!({})).await.is(201);
    let path = format!("/v1/executions/{}/report", order.text("execution_id"));
    api.post(&path, &api.agent, report).await.is(200);
}

async fn pass_ms(api: &TestApi, span: u64) {
    api.log.advance_ms(span);
    api.tick().await;
}

#[tokio::test]
async fn a_key_outlasts_the_api_key_on_every_route_and_through_an_upgrade() {
    for first_level in [16, types::levels::FEATURE_LEVEL] {
        let mut api = open().await;
        let first = applied_at(&api, first_level, api.submit_with(&api.agent, &[KEY], &basic(5)))
            .await
            .is(200);
        rotate(&mut api).await;
        let again = api.submit_with(&api.agent, &[KEY], &basic(5)).await.is(200);
        assert_eq!((again.header("idempotency-replayed"), &again.body), ("true", &first.body));
        let line = with(basic(5), "request_key", json!(KEY.1));
        assert_eq!(batch(&api, "", &[line]).await.body[0]["intent_id"], first.body["intent_id"]);
    }
}

#[tokio::test]
async fn a_batch_accepts_and_ignores_former_key() {
    let api = open().await;
    api.submit_with(&api.agent, &[("Idempotency-Key", "order-1")], &basic(5)).await.is(200);
    let line = with(basic(6), "request_key", json!("a"));
    assert_eq!(batch(&api, "former_key=order", &[line]).await.body[0]["status"], 200);
}

#[tokio::test]
async fn a_key_lasts_as_long_as_its_submit_says() {
    let api = open().await;
    let send = async |query: &str, key| {
        let path = format!("/v1/intents?{query}");
        api.post_once(&path, &api.agent, key, &with(basic(5), "payload", json!(key))).await
    };
    for (query, key) in [("key_lifetime=30d", "long"), ("", "short")] {
        let id = send(query, key).await.is(200).text("intent_id").to_owned();
        pass_ms(&api, 60_000).await;
        carry_out(&api, &id, json!({ "status": "succeeded" })).await;
    }
    pass_ms(&api, 30 * DAY_MS - 90_000).await;
    assert_eq!(send("", "long").await.header("idempotency-replayed"), "true");
    assert_eq!(send("", "short").await.header("idempotency-replayed"), "");
    pass_ms(&api, 60_000).await;
    assert_eq!(send("", "long").await.header("idempotency-replayed"), "");

    for lifetime in ["91d", "soon"] {
        let refused = send(&format!("key_lifetime={lifetime}"), "other").await.is(400);
        assert_eq!(refused.text("field"), "key_lifetime");
    }
    let keyless = api.post("/v1/intents?key_lifetime=2d", &api.agent, basic(5)).await.is(400);
    assert_eq!(keyless.text("field"), "key_lifetime");
}

#[tokio::test]
async fn a_key_of_30_days_outlasts_a_later_hold_as_long_as_its_own() {
    for (query, days) in [("key_lifetime=30d", 60), ("repeat_window=30d", 60), ("", 1)] {
        let api = open().await;
        let path = format!("/v1/intents?{query}");
        let body = with(basic(5), "expires_in", json!("30d"));
        let send = async || api.post_once(&path, &api.agent, "k", &body).await;
        let id = send().await.is(200).text("intent_id").to_owned();
        carry_out(&api, &id, json!({ "status": "succeeded" })).await;
        for (span_ms, is_new) in [(days * DAY_MS - 60_000, false), (2 * DAY_MS, true)] {
            pass_ms(&api, span_ms).await;
            let again = send().await;
            let is_created = again.status == 200 && again.text("intent_id") != id;
            assert_eq!(is_created, is_new, "{query}: {}", again.body);
        }
    }
}

#[tokio::test]
async fn a_key_that_joins_lasts_as_long_as_it_says_after_the_intent() {
    let api = open().await;
    let body = with(basic(5), "join", json!(true));
    let id = api.submit(body.clone()).await;
    let send = async || api.post_once("/v1/intents?key_lifetime=3d", &api.agent, "k", &body).await;
    assert_eq!(send().await.body["joined"], true);
    pass_ms(&api, 600_000).await;
    carry_out(&api, &id, json!({ "status": "succeeded" })).await;
    pass_ms(&api, 3 * DAY_MS - 60_000).await;
    assert_eq!(send().await.text("intent_id"), id);
}

#[tokio::test]
async fn stated_metadata_joins_a_doubt_after_a_rotation() {
    let mut api = open().await;
    let body = |sealed: &str| {
        with(with(basic(5), "join", json!(true)), "metadata", json!({ "origin": sealed }))
    };
    let send = async |api: &TestApi, sealed, stated| {
        let headers = [("Gate-Call-Metadata", stated)];
        api.submit_with(&api.agent, &headers, &body(sealed)).await.is(200)
    };
    let id = send(&api, "old", "europe").await.text("intent_id").to_owned();
    carry_out(&api, &id, json!({ "status": "in_doubt" })).await;
    rotate(&mut api).await;

    let twins = api.post("/v1/intents?twins=refuse", &api.agent, body("new")).await.is(409);
    assert_eq!(twins.body["twins_of_other_keys"], json!([id]));
    let again = send(&api, "new", "europe").await;
    assert_eq!((again.text("intent_id"), again.text("phase")), (&*id, "in_doubt"));
    assert!(again.text("message").contains("outcome is unknown"), "{}", again.body);
    assert_ne!(send(&api, "new in asia", "asia").await.text("intent_id"), id);

    let found = json!({ "outcome": "failed", "effect": "none", "reason": "checked" });
    api.post(&format!("/v1/intents/{id}/resolve"), &api.reviewer, found).await.is(200);
    assert_ne!(send(&api, "new", "europe").await.text("intent_id"), id);
}

#[tokio::test]
async fn the_repeat_of_an_undone_write_says_so() {
    let api = open().await;
    let body = with(with(basic(1), "payload", json!({ "id": 1 })), "idempotency_key", json!("a"));
    let headers = [KEY, ("Prefer", "return=minimal")];
    let id = api.submit_with(&api.agent, &headers, &body).await.text("intent_id").to_owned();
    let states = json!({ "function": "import", "before": 0, "after": 1 });
    carry_out(&api, &id, json!({ "status": "succeeded", "undo": states })).await;
    let undone_by = async || {
        let replay = api.submit_with(&api.agent, &headers, &body).await.is(200);
        let duplicate = api.submit_with(&api.agent, &[], &body).await.is(409);
        let line = batch(&api, "", &[with(body.clone(), "request_key", json!(KEY.1))]).await;
        [&replay.body, &duplicate.body, &line.body[0]].map(|it| it["undone_by"].clone())
    };
    let rollback = api.post(&format!("/v1/intents/{id}/rollback"), &api.agent, json!({})).await;
    let rollback = rollback.is(200).body["intent_id"].clone();
    assert_eq!(undone_by().await, [const { Value::Null }; 3], "it has not started");

    let path = format!("/v1/intents/{}/approve", rollback.as_str().unwrap());
    api.post(&path, &api.reviewer, json!({})).await;
    let worker = api.register("restorer", "worker").await.1;
    let claim = json!({ "destinations": ["crm.import"], "restores": ["import"] });
    api.post("/v1/executions/claim", &worker, claim).await.is(201);
    assert_eq!(undone_by().await, [(); 3].map(|()| rollback.clone()));
}

#[tokio::test]
async fn writes_to_other_places_are_neither_equal_nor_rejected_together() {
    let places = [
        |place: &str| json!({ "http": { "method": "POST", "path": place } }),
        |place: &str| json!({ "mcp_roots": [place] }),
    ];
    for metadata in places {
        let api = open().await;
        let send = async |place, attempt: u32| {
            let metadata = with(metadata(place), "attempt", json!(attempt));
            let body = with(basic(500), "metadata", metadata);
            api.post("/v1/intents", &api.agent, body).await.is(200).body
        };
        let first = send("/east", 1).await["intent_id"].clone();
        assert_eq!(send("/west", 1).await["equal_intents"], Value::Null);
        assert_eq!(send("/east", 2).await["equal_intents"].as_array().unwrap().len(), 1);
        let reject = format!("/v1/intents/{}/reject", first.as_str().unwrap());
        api.post(&reject, &api.reviewer, json!({})).await.is(200);
        assert_eq!(send("/west", 2).await["rejected_before"], Value::Null);
        assert_eq!(send("/east", 3).await["rejected_before"]["intent"], first);
    }
}

#[tokio::test]
async fn a_rejection_from_before_places_were_known_is_remembered() {
    let api = open().await;
    let body = with(basic(500), "metadata", json!({ "mcp_roots": ["/east"] }));
    let first = applied_at(&api, 16, api.submit(body.clone())).await;
    let reject = format!("/v1/intents/{first}/reject");
    applied_at(&api, 16, api.post(&reject, &api.reviewer, json!({}))).await.is(200);
    let again = api.post("/v1/intents", &api.agent, body).await.is(200);
    assert_eq!(again.body["rejected_before"]["intent"], first);
}

#[tokio::test]
#[rustfmt::skip]
async fn dedup_rules_compare_subjects_as_declared() {
    let one = |id: &str| json!({ "invoice": id });
    let many = |ids: &[&str]| json!({ "lines": ids.iter().map(|id| one(id)).collect::<Vec<_>>() });
    let (single, listed) = ("payload.invoice", "'payload.lines.map(line, line.invoice)'");
    let (key, named) = ("key: invoice", "key: subjects.invoice");
    let per_record = "key: invoice, per_record: true";
    let (allowed, held, duplicate) = ("approved", "pending_approval", "duplicate_blocked");
    let cases = [
        (single, "ignore_case", key,        one("INV-7"),      one("inv-7"),      duplicate),
        (single, "ignore_case", key,        one("INV-7"),      one("inv-8"),      allowed),
        (single, "ignore_case", named,      one("INV-7"),      one("Inv-7"),      duplicate),
        (single, "numeric",     key,        one("007"),        one("7"),          duplicate),
        (single, "exact",       key,        one("INV-7"),      one("inv-7"),      allowed),
        (listed, "ignore_case", per_record, many(&["A", "B"]), many(&["c", "b"]), duplicate),
        (listed, "ignore_case", per_record, many(&["A", "B"]), many(&["c", "C"]), held),
    ];
    for (id, compare, key, first, second, expected) in cases {
        let api = TestApi::policed(&[("pay", &dedup_policy(id, compare, key))]).await;
        let pay = |payload| json!({ "resource": "pay", "payload": payload });
        assert_eq!(api.post("/v1/intents", &api.agent, pay(first)).await.text("status"), allowed);
        let answer = api.post("/v1/intents", &api.agent, pay(second)).await;
        assert_eq!(answer.text("status"), expected, "{compare}, {key}: {}", answer.body);
    }
}

#[tokio::test]
async fn a_window_that_was_opened_without_the_comparison_is_still_found() {
    let policy = |compare| dedup_policy("payload.invoice", compare, "key: invoice");
    let api = TestApi::policed(&[("pay", &policy("exact"))]).await;
    let body = json!({ "resource": "pay", "payload": { "invoice": "INV-7" } });
    api.submit(body.clone()).await;
    let changed = json!({ "policies": { "pay": policy("ignore_case") } });
    api.put("/v1/policies", &api.admin, changed).await.is(200);
    api.post("/v1/intents", &api.agent, body).await.is(409);
}

fn dedup_policy(id: &str, compare: &str, key: &str) -> String {
    format!(
        "resources: {{pay: {{subjects: {{invoice: {{id: {id}, compare: {compare}}}}}}}}}\n\
         gates:\n\
         - {{name: pay, resource: pay, policies: [idempotency_key: {{{key}, window_seconds: 60}}]}}"
    )
}
