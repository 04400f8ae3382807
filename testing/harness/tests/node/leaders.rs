//! Calls while the log loses replies, or gets another leader.

use client::Verdict;
use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::target::Target;

async fn node_that_calls(target: &Target, home: &TempDir, more: &str) -> Node {
    let node = Node::start(home.path(), LOOPBACK).await;
    let url = target.url("/calls");
    let document = format!("kind: http\nrequest: {{url: \"{url}\", timeout: 2m}}\n{more}");
    node.put("destinations", "phone.calls", &document).await;
    node
}

#[tokio::test(start_paused = true)]
async fn lost_replies_of_the_log_neither_repeat_a_call_nor_lose_its_outcome() {
    for lost in 1..=3 {
        let (home, mut target) = (TempDir::new().unwrap(), Target::start().await);
        let mut node = node_that_calls(&target, &home, "idempotency: header\n").await;
        let intent = json!({ "resource": "phone.calls", "payload": { "lead_id": 1 } });
        node.memory_log().lose_replies(lost);
        let submitted = node.agent.submit(&intent, None).await.unwrap();
        assert_eq!(submitted.verdict, Verdict::Allowed, "{lost} lost");

        let called = target.next().await;
        node.memory_log().lose_replies(lost);
        called.answer(200, "").await;
        node.in_phase(&submitted.id, "succeeded").await;
        node.stop().await;
        target.nothing_more().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_repeats_an_open_call_with_its_key_and_a_newer_fence() {
    let (home, mut target) = (TempDir::new().unwrap(), Target::start().await);
    let node = node_that_calls(&target, &home, "idempotency: header\n").await;
    let id = node.submit("phone.calls", json!({ "lead_id": 1 })).await;
    let first = target.next().await;

    let _leader = node.hand_over().await;
    let second = target.next().await;
    assert_eq!((first.header("idempotency-key"), second.header("idempotency-key")), (&*id, &*id));
    assert!(second.fence() > first.fence(), "{} after {}", second.fence(), first.fence());
    second.answer(200, "").await;
    node.in_phase(&id, "succeeded").await;
    target.nothing_more().await;
}

#[tokio::test(start_paused = true)]
async fn a_new_leader_does_not_repeat_an_open_call_without_a_key() {
    let (home, mut target) = (TempDir::new().unwrap(), Target::start().await);
    let node = node_that_calls(&target, &home, "").await;
    let id = node.submit("phone.calls", json!({ "lead_id": 1 })).await;
    let _open = target.next().await;

    let _leader = node.hand_over().await;
    node.in_phase(&id, "in_doubt").await;
    let next = node.submit("phone.calls", json!({ "lead_id": 2 })).await;
    assert_eq!(target.next().await.header("gate-intent"), next);
    target.nothing_more().await;
}
