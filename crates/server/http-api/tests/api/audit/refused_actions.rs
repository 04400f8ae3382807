//! Refused actions in the audit log: what an entry says, and what a flood of refusals costs.

use std::sync::atomic::Ordering;

use futures::future::join_all;
use serde_json::{Value, json};
use tokio::time::Instant;

use crate::support::{BASIC, TestApi, basic};

async fn refusals(api: &TestApi, filter: &str) -> Vec<Value> {
    let path = format!("/v1/audit/entries?kind=action_refused&{filter}");
    api.get(&path, &api.auditor).await.is(200).body["entries"].as_array().unwrap().clone()
}

/// The actor, route, status and cause of each entry.
async fn summaries(api: &TestApi, filter: &str) -> Vec<Value> {
    let summary = |entry: &Value| {
        let details = &entry["metadata"];
        json!([entry["actor"], details["route"], details["status"], details["cause"]])
    };
    refusals(api, filter).await.iter().map(summary).collect()
}

#[tokio::test]
async fn an_entry_says_who_tried_what_and_why_it_was_refused() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = api.submit(basic(500)).await;
    let approve = format!("/v1/intents/{id}/approve");
    let (gone, key) = api.register("gone", "reviewer").await;
    api.post(&format!("/v1/agents/{gone}/revoke"), &api.admin, json!({})).await.is(200);
    let (rotated, old) = api.register("rotated", "reviewer").await;
    let rotate = format!("/v1/agents/{rotated}/rotate-key");
    api.post(&rotate, &api.admin, json!({ "overlap_seconds": 60 })).await.is(201);
    api.log.advance_ms(60_000);
    api.register("somebody", "agent").await;
    let secret = format!("gate_sk_{}", "7".repeat(48));
    for (key, status) in [("", 401), (&secret, 401), (&old, 401), (&key, 403), (&api.agent, 403)] {
        api.post(&approve, key, json!({ "reason": "my own words" })).await.is(status);
    }
    let route = "POST /v1/intents/{id}/approve";
    let expected = [
        json!([null, route, 401, "no_credentials"]),
        json!([null, route, 401, "invalid_credentials"]),
        json!(["rotated", route, 401, "expired_credentials"]),
        json!(["gone", route, 403, "agent_inactive"]),
        json!(["crm-bot", route, 403, "forbidden"]),
    ];
    assert_eq!(summaries(&api, "").await, expected);
    assert_eq!(summaries(&api, &format!("intent={id}")).await, expected[2..]);
    let [own] = &refusals(&api, "actor=crm-bot&resource=crm.import").await[..] else { panic!() };
    assert_eq!((&own["intent_id"], &own["metadata"]["role"]), (&json!(id), &json!("agent")));

    let has = |row: &[u8], text: &str| row.windows(text.len()).any(|part| part == text.as_bytes());
    let state = api.log.state.read().rows.clone();
    assert!(!state.0.values().any(|row| has(row, &secret) || has(row, "my own words")));
    let trail = api.get(&format!("/v1/intents/{id}/audit"), &api.agent).await.is(200);
    assert!(!trail.body.to_string().contains("action_refused"), "{}", trail.body);
}

#[tokio::test]
async fn a_redaction_that_a_legal_hold_stops_is_recorded() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let (id, why) = (api.submit(basic(500)).await, json!({ "reason": "case 1" }));
    let redact = format!("/v1/intents/{id}/redact");
    api.post(&redact, &api.admin, why.clone()).await.is(409);
    assert_eq!(refusals(&api, "").await.len(), 0, "an open intent is no refusal of access");
    api.post(&format!("/v1/intents/{id}/reject"), &api.reviewer, why.clone()).await.is(200);
    let hold = json!({ "intent": id, "reason": "case 2" });
    let hold = api.put("/v1/legal-holds", &api.admin, hold).await.is(201);
    api.post(&redact, &api.admin, why).await.is(409);
    let expected = json!(["admin", "POST /v1/intents/{id}/redact", 409, "legal_hold"]);
    assert_eq!(summaries(&api, &format!("intent={id}")).await, [expected]);
    assert_eq!(refusals(&api, "").await[0]["metadata"]["legal_hold_id"], hold.body["id"]);
}

#[tokio::test]
async fn a_refusal_through_an_approval_link_names_its_reviewer_and_not_its_token() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let id = api.submit(basic(500)).await;
    let link = api.post(&format!("/v1/intents/{id}/approval-link"), &api.reviewer, json!({})).await;
    let body = json!({ "on_behalf_of_principal": "agt_0000000000000009" });
    api.post(&format!("{}/approve", link.text("path")), "", body).await.is(403);
    let route = "POST /v1/approval-links/{token}/approve";
    let expected = json!(["rita", route, 403, "delegation_not_found"]);
    assert_eq!(summaries(&api, &format!("intent={id}")).await, [expected]);
}

#[tokio::test]
async fn a_refusal_is_recorded_in_the_namespace_of_its_caller() {
    let api = TestApi::open().await;
    for body in [json!({ "name": "blue" }), json!({ "name": "trial", "expires_in": "1h" })] {
        let made = api.post("/v1/namespaces", &api.admin, body).await.is(201);
        let key = made.body["admin"]["apiKey"].as_str().unwrap();
        let agent = api.post("/v1/agents/register", key, json!({ "name": "bot" })).await.is(201);
        api.get("/v1/agents", agent.text("apiKey")).await.is(403);
        let found = api.get("/v1/audit/entries?kind=action_refused", key).await.is(200);
        assert_eq!(found.body["count"], 1, "{}", made.body);
    }
    assert_eq!(refusals(&api, "").await.len(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_flood_makes_one_command_even_while_the_log_does_not_answer() {
    let api = TestApi::open().await;
    let flood = || {
        join_all((0..200).map(async |at| {
            let path = format!("/v1/intents/int_{at:016x}/approve");
            api.post(&path, &format!("guess-{at}"), json!({})).await.is(401);
            api.post(&path, &api.agent, json!({})).await.is(403);
        }))
    };
    api.log.keep_waiting();
    let began = Instant::now();
    flood().await;
    assert!(began.elapsed().as_millis() <= 1_000, "{:?}", began.elapsed());
    assert_eq!(api.log.waiting(), 2, "one for the unknown callers, and one for the agent");
    api.log.keep_no_longer();
    api.log.advance_ms(60_000);
    let applied = api.log.applied();
    flood().await;
    assert_eq!((api.log.applied(), refusals(&api, "").await.len()), (applied, 2));
}

#[tokio::test(start_paused = true)]
async fn without_a_quorum_a_request_without_a_key_is_refused_at_once() {
    let api = TestApi::open().await;
    api.log.alone.store(true, Ordering::SeqCst);
    let began = Instant::now();
    api.get("/v1/intents", "").await.is(401);
    assert_eq!(began.elapsed().as_millis(), 0);
    api.log.alone.store(false, Ordering::SeqCst);
    api.log.advance_ms(60_000);
    api.get("/v1/intents", "").await.is(401);
    assert_eq!(
        summaries(&api, "").await,
        [json!([null, "GET /v1/intents", 401, "no_credentials"])]
    );
}
