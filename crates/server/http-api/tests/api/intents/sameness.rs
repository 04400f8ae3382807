//! What makes a submit the repeat of an earlier one: keys, joins, places and declared subjects.

use axum::body::Body;
use axum::http::Request;
use serde_json::{Value, json};

use super::batch::ndjson;
use crate::support::{BASIC, TestApi, TestResponse, basic, bearer};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;
const KEY: (&str, &str) = ("Idempotency-Key", "order-17");

async fn at_level(level: u32) -> TestApi {
    let api = TestApi::at_level(level, false).await;
    api.put("/v1/policies", &api.admin, json!({ "policies": { "basic": BASIC } })).await.is(200);
    api
}

async fn raise_level(api: &TestApi) {
    let admin = api.gate.authenticate(&api.admin).unwrap();
    api.gate.raise_feature_level(&admin, types::levels::FEATURE_LEVEL, None).await.unwrap();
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
        let mut api = at_level(first_level).await;
        let first = api.submit_with(&api.agent, &[KEY], &basic(5)).await.is(200);
        raise_level(&api).await;
        rotate(&mut api).await;
        let again = api.submit_with(&api.agent, &[KEY], &basic(5)).await.is(200);
        assert_eq!((again.header("idempotency-replayed"), &again.body), ("true", &first.body));
        let line = with(basic(5), "request_key", json!(KEY.1));
        assert_eq!(batch(&api, "", &[line]).await.body[0]["intent_id"], first.body["intent_id"]);
    }
}

#[tokio::test]
async fn a_key_is_not_shared_while_older_nodes_may_run() {
    let mut api = at_level(16).await;
    api.submit_with(&api.agent, &[KEY], &basic(5)).await.is(200);
    rotate(&mut api).await;
    let again = api.submit_with(&api.agent, &[KEY], &basic(5)).await.is(200);
    assert_eq!(again.header("idempotency-replayed"), "");
    for path in ["/v1/intents?key_lifetime=2d", "/v1/intents?repeat_window=2d"] {
        let refused = api.post_once(path, &api.agent, "long", &basic(5)).await;
        assert_eq!(refused.text("error"), "feature_level_too_low");
    }
}

#[tokio::test]
async fn a_batch_with_numbered_keys_is_recognised_under_its_former_key() {
    let mut api = at_level(16).await;
    let lines = |keys: [&str; 2]| {
        [0, 1].map(|at| with(basic(at as u64 + 1), "request_key", json!(keys[at])))
    };
    let first = batch(&api, "", &lines(["monday-1", "monday-2"])).await.is(200);
    let refused = batch(&api, "former_key=monday", &lines(["a", "b"])).await;
    assert_eq!(refused.text("error"), "feature_level_too_low");
    raise_level(&api).await;
    rotate(&mut api).await;
    let again = batch(&api, "former_key=monday", &lines(["a", "b"])).await.is(200);
    for at in [0, 1] {
        assert_eq!(again.body[at]["intent_id"], first.body[at]["intent_id"]);
    }
}

/// A letter is a line, a capital is that line with a field that is no content, `!` is an invalid
/// line, and `k` is the line `a` with a key of its own. A digit is the answer that the line with
/// this number first got, `+` is a new intent, and `-` is a refusal.
#[tokio::test]
#[rustfmt::skip]
async fn no_line_of_a_batch_with_numbered_keys_is_submitted_twice() {
    let long = "a".repeat(70);
    let cases = [
        // first, again,  answers
        ("abc",   "abcd", "123+"),
        ("abc",   "ab",   "12"),
        ("abc",   "xabc", "+123"),
        ("abc",   "cab",  "312"),
        ("abc",   "bc",   "23"),
        ("abc",   "xabC", "-12-"),
        ("abc",   "bcx",  "23-"),
        ("!b",    "b",    "2"),
        ("!bc",   "cb!",  "32!"),
        ("!a",    "aa",   "+2"),
        ("aa",    "xaaa", "+21+"),
        ("ka",    "xka",  "+12"),
        // The lines are in different pieces.
        ("bc",    &format!("{long}cb"), &format!("{}21", "+".repeat(70))),
    ];
    let api = at_level(16).await;
    let lines = |case: usize, letters: &str, key: &dyn Fn(usize, char) -> String| {
        let line = |(at, letter): (usize, char)| {
            let content = if letter == 'k' { 'a' } else { letter.to_ascii_lowercase() };
            let line = with(basic(5), "metadata", json!({ "case": case, "line": content }));
            let key = if letter == 'k' { format!("own{case}") } else { key(at, content) };
            let line = with(line, "request_key", json!(key));
            match letter {
                '!' => json!([]),
                'A'..='Z' => with(line, "join", json!(false)),
                _ => line,
            }
        };
        letters.chars().enumerate().map(line).collect::<Vec<_>>()
    };
    let mut firsts = Vec::new();
    for (case, (first, ..)) in cases.iter().enumerate() {
        let lines = lines(case, first, &|at, _| format!("job{case}-{}", at + 1));
        firsts.push(batch(&api, "", &lines).await.is(200).body);
    }
    raise_level(&api).await;
    for (case, (first, again, expected)) in cases.into_iter().enumerate() {
        let key = |at, content| format!("{case}{content}{}", again[..at].matches(content).count());
        let (query, lines) = (format!("former_key=job{case}"), lines(case, again, &key));
        let answers = batch(&api, &query, &lines).await.is(200).body;
        let mark = |answer: &Value| match answer["status"].as_u64().unwrap() {
            200 => {
                let mut ids = firsts[case].as_array().unwrap().iter().map(|it| &it["intent_id"]);
                let at = ids.position(|id| *id == answer["intent_id"]);
                at.map_or("+".to_owned(), |at| (at + 1).to_string())
            }
            422 => {
                assert!(answer.to_string().contains("Repeat the batch unchanged"), "{answer}");
                "-".to_owned()
            }
            _ => "!".to_owned(),
        };
        let marks: String = answers.as_array().unwrap().iter().map(mark).collect();
        assert_eq!(marks, expected, "{first}, then {again}");
        let retried = batch(&api, &query, &lines).await.is(200).body;
        for at in 0..lines.len() {
            assert_eq!(retried[at]["intent_id"], answers[at]["intent_id"], "{first}, then {again}");
        }
    }
}

#[tokio::test]
async fn a_key_that_only_looks_numbered_does_not_stop_a_batch() {
    let api = at_level(types::levels::FEATURE_LEVEL).await;
    api.submit_with(&api.agent, &[KEY], &basic(5)).await.is(200);
    let line = with(basic(6), "request_key", json!("a"));
    assert_eq!(batch(&api, "former_key=order", &[line]).await.body[0]["status"], 200);
}

#[tokio::test]
async fn a_key_lasts_as_long_as_its_submit_says() {
    let api = at_level(types::levels::FEATURE_LEVEL).await;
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
async fn a_key_that_joins_lasts_as_long_as_it_says_after_the_intent() {
    let api = at_level(types::levels::FEATURE_LEVEL).await;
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
    let mut api = at_level(types::levels::FEATURE_LEVEL).await;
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
    let api = at_level(types::levels::FEATURE_LEVEL).await;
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
        let api = at_level(types::levels::FEATURE_LEVEL).await;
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
    let api = at_level(16).await;
    let body = with(basic(500), "metadata", json!({ "mcp_roots": ["/east"] }));
    let first = api.submit(body.clone()).await;
    api.post(&format!("/v1/intents/{first}/reject"), &api.reviewer, json!({})).await.is(200);
    raise_level(&api).await;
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
