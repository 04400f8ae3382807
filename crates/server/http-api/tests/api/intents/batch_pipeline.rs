//! Batches in progress: when each line is sent, what is retried, which resources are held.

use std::pin::{Pin, pin};
use std::sync::atomic::Ordering;

use axum::response::Response;
use futures::future::join_all;
use futures::{StreamExt, poll};
use gate::pool::{TaskPermit, permits};
use serde_json::{Value, json};

use crate::intents::batch::{begin, lines_of, ndjson, parsed, send};
use crate::server::metrics::scrape;
use crate::support::{BASIC, TestApi, basic};

/// Runs all tasks that are ready.
async fn settle() {
    for _ in 0..200 {
        tokio::task::yield_now().await;
    }
}

async fn until_waiting(api: &TestApi, commands: usize) {
    while api.log.waiting() < commands {
        tokio::task::yield_now().await;
    }
    settle().await;
    assert_eq!(api.log.waiting(), commands);
}

async fn all_places(api: &TestApi) -> Vec<TaskPermit> {
    join_all((0..permits()).map(|_| api.gate.pool().permit())).await
}

fn many(count: usize) -> String {
    ndjson(&vec![basic(5); count])
}

/// Waits for the next permit for large work after the waiting request.
async fn next_turn(api: &TestApi, held: Vec<TaskPermit>) -> Vec<TaskPermit> {
    let mut next = pin!(all_places(api));
    assert!(poll!(&mut next).is_pending());
    drop(held);
    next.await
}

#[tokio::test]
async fn a_line_leaves_once_it_is_applied_and_all_before_it_have_left() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    api.log.keep_waiting();
    let items = [basic(5), json!({}), basic(500), basic(5)];
    let response = begin(&api, &api.agent, ndjson(&items)).await;
    assert_eq!(response.status(), 200);
    let mut body = response.into_body().into_data_stream();
    until_waiting(&api, 3).await;
    assert!(poll!(body.next()).is_pending(), "nothing is durable");
    api.log.let_one_go(1);
    settle().await;
    assert!(poll!(body.next()).is_pending(), "the third line waits for the first");
    api.log.let_one_go(0);
    settle().await;
    let chunk = body.next().await.expect("lines").expect("no error");
    let lines = parsed(&chunk);
    assert_eq!(lines.len(), 3, "and the bad one between them");
    assert_eq!((&lines[1]["status"], &lines[2]["phase"]), (&json!(400), &json!("held")));
    assert!(poll!(body.next()).is_pending());
    api.log.let_one_go(0);
    settle().await;
    let chunk = body.next().await.expect("lines").expect("no error");
    assert_eq!(parsed(&chunk).len(), 1);
    assert!(body.next().await.is_none());
}

/// Polls until this many commands are pending.
async fn until_queued<F: Future>(api: &TestApi, mut asking: Pin<&mut F>, commands: usize) {
    while api.log.waiting() < commands {
        assert!(poll!(&mut asking).is_pending());
        tokio::task::yield_now().await;
    }
}

fn stricter() -> Value {
    let strict = BASIC.replace("auto_approve_under: 10", "auto_approve_under: 2");
    json!({ "policies": { "basic": strict } })
}

/// Facts for an old policy version are extracted again, all in one round and in order.
#[tokio::test]
async fn a_policy_that_changes_meanwhile_judges_what_comes_after_it() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    api.log.keep_waiting();
    let mut changing = pin!(api.put("/v1/policies", &api.admin, stricter()));
    until_queued(&api, changing.as_mut(), 1).await;
    let mut keyed = basic(5);
    keyed["idempotency_key"] = json!("once");
    let items = [basic(1), keyed.clone(), json!({}), keyed];
    let response = begin(&api, &api.agent, ndjson(&items)).await;
    until_waiting(&api, 4).await;
    api.log.let_go(4);
    until_waiting(&api, 3).await;
    api.log.keep_no_longer();
    changing.await.is(200);
    let lines = lines_of(response).await;
    let told: Vec<_> = lines.iter().map(|line| (&line["status"], &line["phase"])).collect();
    let (ok, held) = (json!(200), json!("held"));
    assert_eq!(told[0], (&ok, &json!("allowed")));
    assert_eq!(told[1], (&ok, &held), "by the new policy");
    assert_eq!(told[2], (&json!(400), &Value::Null));
    assert_eq!(told[3], (&json!(409), &held), "still after the line that it repeats");
    assert_eq!(lines[0]["policy_version"], 2);
}

/// A rule reads the first of two wrappers, and the stored payload has them in another order.
#[tokio::test]
async fn a_retry_is_judged_as_the_payload_was_sent() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    api.log.keep_waiting();
    let counting = "require_approval_over: {over: 50, count: n}";
    let counting = json!({ "policies": { "basic": counting } });
    let mut changing = pin!(api.put("/v1/policies", &api.admin, counting));
    until_queued(&api, changing.as_mut(), 1).await;
    let mut intent = basic(1);
    intent["payload"] = json!({ "data": { "n": 5_000 }, "args": { "n": 1 } });
    let response = begin(&api, &api.agent, ndjson(&[intent.clone()])).await;
    until_waiting(&api, 2).await;
    api.log.keep_no_longer();
    changing.await.is(200);
    let retried = lines_of(response).await.remove(0);
    let at_once = send(&api, ndjson(&[intent])).await.remove(0);
    assert_eq!((&retried["phase"], &retried["reasons"]), (&json!("held"), &at_once["reasons"]));
    let again = r#"gate_commands_total{command="submit",outcome="again"}"#;
    assert_eq!(scrape(&api).await.value(again), 1.0);
}

/// Between two pieces other requests are served. Items that were judged before a policy change keep
/// their decision; the others are retried after all others are answered.
#[tokio::test]
async fn pieces_are_made_one_by_one_in_the_pool() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let held = all_places(&api).await;
    let before = api.log.applied();
    let response = begin(&api, &api.agent, many(70)).await;
    settle().await;
    assert_eq!(api.log.applied(), before, "all permits are in use, so nothing is prepared");
    api.post("/v1/intents", &api.agent, basic(5)).await.is(200);
    let held = next_turn(&api, held).await;
    settle().await;
    assert_eq!(api.log.applied(), before + 1 + 64);
    api.log.keep_waiting();
    drop(held);
    until_waiting(&api, 6).await;
    let mut changing = pin!(api.put("/v1/policies", &api.admin, stricter()));
    until_queued(&api, changing.as_mut(), 7).await;
    api.log.let_go(2);
    api.log.let_one_go(4);
    api.log.keep_no_longer();
    changing.await.is(200);
    let lines = lines_of(response).await;
    let phases: Vec<_> = lines.iter().map(|line| line["phase"].as_str().unwrap_or("")).collect();
    assert_eq!(phases, [vec!["allowed"; 66], vec!["held"; 4]].concat());
    let again = r#"gate_commands_total{command="submit",outcome="again"}"#;
    assert_eq!(scrape(&api).await.value(again), 4.0);
}

#[tokio::test]
async fn policies_that_never_rest_are_told_line_by_line() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    api.log.keep_waiting();
    let mut changing = pin!(api.put("/v1/policies", &api.admin, stricter()));
    until_queued(&api, changing.as_mut(), 1).await;
    // This node keeps lagging, so its facts are always outdated.
    api.log.fall_behind();
    api.log.keep_no_longer();
    let lines = send(&api, many(2)).await;
    let told: Vec<_> = lines.iter().map(|line| (&line["status"], &line["error"])).collect();
    assert_eq!(told, [(&json!(503), &json!("policy_moving")); 2], "{lines:?}");
    assert_eq!((&lines[1]["outcome"], &lines[1]["line"]), (&json!("none"), &json!(2)));
    let again = r#"gate_commands_total{command="submit",outcome="again"}"#;
    assert_eq!(scrape(&api).await.value(again), 16.0);
}

/// A client that does not read holds no buffer space or in-flight slots: only answers are buffered.
#[tokio::test]
async fn a_caller_who_reads_slowly_keeps_nobody_waiting() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    let before = api.log.applied();
    let mut unread: Vec<Response> = Vec::new();
    for batches in 1..=5 {
        unread.push(begin(&api, &api.agent, many(1_000)).await);
        while api.log.applied() < before + 1_000 * batches {
            tokio::task::yield_now().await;
        }
        settle().await;
    }
    for response in unread {
        assert_eq!(lines_of(response).await.len(), 1_000);
    }
}

#[tokio::test]
async fn every_line_counts_as_a_request_in_flight() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    api.log.keep_waiting();
    let mut open = Vec::new();
    for batches in 1..=4 {
        open.push(begin(&api, &api.agent, many(1_000)).await);
        until_waiting(&api, 1_000 * batches).await;
    }
    let got = begin(&api, &api.agent, many(97)).await;
    assert_eq!((got.status().as_u16(), got.headers()["retry-after"].as_bytes()), (429, &b"1"[..]));
    assert_eq!(api.log.waiting(), 4_000, "nothing of it was submitted");
    open.push(begin(&api, &api.agent, many(96)).await);
    until_waiting(&api, 4_096).await;
    assert_eq!(begin(&api, &api.agent, many(1)).await.status(), 429);
    api.log.keep_no_longer();
    for response in open {
        assert!(lines_of(response).await.iter().all(|line| line["status"] == 200));
    }
    assert_eq!(send(&api, many(1_000)).await.len(), 1_000, "slots are released");
}

#[tokio::test]
async fn what_is_not_queued_when_the_caller_leaves_is_not_submitted() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    api.log.keep_waiting();
    let held = all_places(&api).await;
    let response = begin(&api, &api.agent, many(200)).await;
    settle().await;
    let held = next_turn(&api, held).await;
    until_waiting(&api, 64).await;
    drop(response);
    drop(held);
    settle().await;
    assert_eq!(api.log.waiting(), 64);
    api.log.keep_no_longer();
    // Buffer space and all in-flight slots of the key are free again.
    for _ in 0..4 {
        assert_eq!(send(&api, many(1_000)).await.len(), 1_000);
    }
    let found = scrape(&api).await;
    let route = r#"route="/v1/intents/batch",method="POST""#;
    assert_eq!(found.value(&format!(r#"gate_http_requests_total{{{route},status="gone"}}"#)), 1.0);
    assert_eq!(found.value(&format!(r#"gate_http_requests_total{{{route},status="2xx"}}"#)), 4.0);
}

#[tokio::test]
async fn commands_are_counted_by_item_and_the_request_to_its_last_line() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    api.log.keep_waiting();
    let response = begin(&api, &api.agent, ndjson(&[basic(5), json!({}), basic(500)])).await;
    until_waiting(&api, 2).await;
    let in_flight = "gate_http_requests_in_flight";
    assert_eq!(scrape(&api).await.value(in_flight), 1.0);
    api.log.keep_no_longer();
    assert_eq!(lines_of(response).await.len(), 3);
    let found = scrape(&api).await;
    assert_eq!(found.value(in_flight), 0.0);
    let done = r#"gate_commands_total{command="submit",outcome="done"}"#;
    assert_eq!(found.value(done), 2.0);
    let seconds = r#"gate_http_request_seconds_count{route="/v1/intents/batch",method="POST"}"#;
    assert_eq!(found.value(seconds), 1.0);
}

/// An aborted response must not look like a complete one.
#[tokio::test]
async fn a_batch_that_breaks_off_ends_with_an_error() {
    let api = TestApi::policed(&[("basic", BASIC)]).await;
    api.log.broken.store(true, Ordering::SeqCst);
    let response = begin(&api, &api.agent, many(2)).await;
    let mut body = response.into_body().into_data_stream();
    assert!(body.next().await.expect("an end").is_err());
    assert!(body.next().await.is_none());
}
