//! The circuit breaker of a destination: repeated failures open it, one successful call closes it.

use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::{LOOPBACK, eventually};
use test_support::target::Target;
use types::limits::BREAKER_FAULTS;

#[tokio::test(start_paused = true)]
async fn what_is_allowed_waits_for_a_destination_that_is_down() {
    let home = TempDir::new().unwrap();
    let mut target = Target::start().await;
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let document = format!("kind: http\nrequest: {{url: \"{}\", timeout: 2m}}\n", target.url("/"));
    node.put("destinations", "phone.calls", &document).await;
    for lead in 0..BREAKER_FAULTS {
        let id = node.submit("phone.calls", json!({ "lead_id": lead.to_string() })).await;
        target.next().await.answer(500, "").await;
        node.in_phase(&id, "in_doubt").await;
    }
    eventually("the circuit breaker opens", || async {
        let list = node.admin.get(&["v1", "destinations"]).await.ok()?.body;
        let paused = list["destinations"][0]["paused"].clone();
        (paused["times"] == 1).then_some(())
    })
    .await;
    let mut waiting = Vec::new();
    for lead in ["a", "b", "c"] {
        waiting.push(node.submit("phone.calls", json!({ "lead_id": lead })).await);
    }
    let intent = node.agent.intent(&waiting[0]).await.unwrap().body;
    assert_eq!(intent["held_back"], "destination_paused", "{intent}");

    // Half open: one call is tried; the others follow once it is answered.
    let first = target.next().await;
    target.nothing_more().await;
    first.answer(200, "").await;
    for _ in 1..waiting.len() {
        target.next().await.answer(200, "").await;
    }
    for id in &waiting {
        node.in_phase(id, "succeeded").await;
    }
    node.stop().await;
}

#[tokio::test(start_paused = true)]
async fn batches_with_a_refused_item_leave_the_breaker_closed() {
    let home = TempDir::new().unwrap();
    let mut target = Target::start().await;
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let document = format!(
        "kind: http\nrequest: {{url: '{}'}}\nidempotency: header\n\
         success: {{status: [200], when: {{'*.code': 0}}}}\n",
        target.url("/")
    );
    node.put("destinations", "phone.texts", &document).await;
    for batch in 0..=BREAKER_FAULTS {
        let id = node.submit("phone.texts", json!({ "lead_id": batch, "to": ["a", "b"] })).await;
        target.next().await.answer(200, r#"[{"code": 0}, {"code": 406}]"#).await;
        node.in_phase(&id, "failed").await;
        assert_eq!(node.order(&id, 1).await["result"]["answer"]["refused"], json!([[2, 2]]));
    }
    let list = node.admin.get(&["v1", "destinations"]).await.unwrap().body;
    assert!(list["destinations"][0]["paused"].is_null(), "{list}");
    node.stop().await;
    target.nothing_more().await;
}
