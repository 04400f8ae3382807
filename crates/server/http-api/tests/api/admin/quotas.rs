//! Quotas refuse before the log, say what is used, and name who is loud.

use axum::body::Body;
use axum::http::Request;
use serde_json::{Value, json};

use crate::support::{BASIC, TestApi, TestResponse, basic, bearer};

async fn set(api: &TestApi, quota: Value) -> TestResponse {
    api.put("/v1/quotas", &api.admin, quota).await
}

async fn batch(api: &TestApi, key: &str, lines: usize) -> TestResponse {
    let body = format!("{}\n", basic(1)).repeat(lines);
    api.send(bearer(Request::post("/v1/intents/batch"), key).body(Body::from(body))).await
}

#[tokio::test]
async fn a_daily_quota_refuses_before_the_log_and_a_repeat_keeps_its_answer() {
    let quotas = "gate: {quotas: {per_agent: {intents_per_day: 3}}}";
    let api = TestApi::policed(&[("basic", BASIC), ("quotas", quotas)]).await;
    // To the start of a day that the clock does not reach during the test.
    api.log.advance_ms(2 * 86_400_000 - api.log.leader_ms() % 86_400_000);
    let first = api.post_once("/v1/intents", &api.agent, "k", &basic(1)).await.is(200);
    let lines = batch(&api, &api.agent, 3).await.is(200).body;
    assert_eq!([0, 1, 2].map(|at| lines[at]["status"].clone()), [200, 200, 429]);
    let applied = api.log.applied();
    let refused = api.post("/v1/intents", &api.agent, basic(1)).await.is(429);
    assert_eq!(
        (refused.text("error"), refused.text("quota")),
        ("quota_exceeded", "intents_per_day")
    );
    assert!((80_000..=86_400).contains(&refused.header("retry-after").parse::<u32>().unwrap()));
    assert_eq!(batch(&api, &api.agent, 1).await.body[0]["error"], "quota_exceeded");
    assert_eq!(api.log.applied(), applied, "nothing reached the log");
    let again = api.post_once("/v1/intents", &api.agent, "k", &basic(1)).await.is(200);
    assert_eq!(again.text("intentId"), first.text("intentId"));
    let own = api.get("/v1/quotas", &api.agent).await.is(200).body;
    assert_eq!(own["quotas"][0]["intents_today"], 3, "{own}");
    assert_eq!(own["defaults"][0]["intents_per_day"], 3);
    set(&api, json!({ "agent": own["quotas"][0]["agent"], "intents_per_day": 4 })).await.is(200);
    api.submit(basic(1)).await;
    let log =
        api.get("/v1/audit/entries?kind=quota_set", &api.auditor).await.is(200).body.to_string();
    assert!(log.contains(r#""intents_per_day":4"#), "{log}");
}

#[tokio::test]
async fn a_rate_refuses_its_agent_alone_and_never_a_report() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let (id, loud) = api.register("loud", "agent").await;
    let intent = api.post("/v1/intents", &loud, basic(1)).await.is(200);
    let execute = format!("/v1/intents/{}/execute", intent.text("intentId"));
    let order = api.post(&execute, &loud, json!({})).await.is(201);
    set(&api, json!({ "agent": id, "requests_per_second": 1 })).await.is(200);
    batch(&api, &loud, 900).await.is(200);
    let applied = api.log.applied();
    let refused = api.post("/v1/intents", &loud, basic(1)).await.is(429);
    assert_eq!((refused.text("scope"), refused.text("quota")), ("agent", "requests_per_second"));
    api.get("/v1/intents", &loud).await.is(429);
    assert_eq!(api.log.applied(), applied);
    api.get(&format!("/v1/executions/{}", order.text("execution_id")), &loud).await.is(200);
    api.get("/v1/quotas", &loud).await.is(200);
    api.submit(basic(1)).await;
    let top = api.get("/v1/agents/top?limit=1", &api.reviewer).await.is(200).body;
    let row = &top["agents"][0];
    assert_eq!(
        [&row["name"], &row["requests"], &row["refused"]],
        [&json!("loud"), &json!(906), &json!(2)]
    );
    api.get("/v1/agents/top", &api.agent).await.is(403);
    api.get(&format!("/v1/quotas?agent={id}"), &api.agent).await.is(403);

    // These requests announce no length.
    set(&api, json!({ "agent": id, "bytes_per_second": 1 })).await.is(200);
    batch(&api, &loud, 10).await.is(200);
    assert_eq!(batch(&api, &loud, 1).await.is(429).text("quota"), "bytes_per_second");
    set(&api, json!({ "agent": id })).await.is(200);
    batch(&api, &loud, 1).await.is(200);
}

#[tokio::test]
async fn only_the_cluster_s_admins_limit_a_namespace_and_mistakes_are_named() {
    let api = TestApi::open().await;
    let made = api.post("/v1/namespaces", &api.admin, json!({ "name": "team" })).await.is(201);
    let quota = json!({ "namespace": "team", "intents_per_day": 5 });
    set(&api, quota.clone()).await.is(200);
    let tenant = made.body["admin"]["apiKey"].as_str().unwrap();
    api.put("/v1/quotas", tenant, quota).await.is(403);
    assert_eq!(api.get("/v1/quotas", tenant).await.body["quotas"][0]["intents_per_day"], 5);
    assert_eq!(api.get("/v1/quotas", &api.admin).await.body["quotas"], json!([]));
    for (quota, field) in [
        (json!({ "intents_per_day": 5 }), "$"),
        (json!({ "owner": "a", "namespace": "team" }), "$"),
        (json!({ "owner": "a", "intents_per_day": 0 }), "$.intents_per_day"),
        (json!({ "owner": "a", "intent_per_day": 5 }), "$.intent_per_day"),
        (json!({ "agent": "bot" }), "$.agent"),
    ] {
        assert_eq!(set(&api, quota).await.is(400).text("field"), field);
    }
}

#[tokio::test]
async fn a_blocked_submit_says_when_its_rate_limit_ends() {
    let gate = "gate: {default_policy: {rate_limits: {per_agent_per_hour: 1, of: gate}}}";
    let api = TestApi::policed(&[("gates", gate)]).await;
    let submit = || api.post("/v1/intents", &api.agent, json!({ "resource": "crm" }));
    assert!(submit().await.is(200).body.get("rate_limit_ends_at").is_none());
    let blocked = submit().await.is(200);
    assert!(blocked.text("rate_limit_ends_at") > blocked.text("created_at"), "{blocked:?}");
}
