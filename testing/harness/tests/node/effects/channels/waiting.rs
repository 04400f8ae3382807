//! A channel is told when nobody can approve.

use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::effects::waiting::set_up;
use test_support::target::Target;

#[tokio::test(start_paused = true)]
async fn a_channel_is_told_that_nobody_can_approve_and_that_somebody_can_again() {
    let (home, mut chat) = (TempDir::new().unwrap(), Target::start().await);
    let node = Node::start(home.path(), LOOPBACK).await;
    // A key that the admin makes after the submit could not approve through the admin's group.
    let bob = set_up(&node.admin, "bob").await;
    let ann = set_up(&node.admin, "ann").await;
    let channel = format!("{{kind: webhook, url: '{}', events: [held]}}", chat.url("/chat"));
    node.put("channels", "chat", &channel).await;
    let mut next_notice = async || {
        let call = chat.next().await;
        let body = call.json();
        call.answer(200, "{}").await;
        json!([body["event"], body["waitingFor"]["kind"], body["waitingFor"]["cause"]])
    };
    node.submit("purchase", json!({ "amount": 5 })).await;
    assert_eq!(next_notice().await, json!(["held", "people", null]));
    node.admin.post(&["v1", "agents", &ann, "revoke"], &json!({})).await.unwrap();
    assert_eq!(next_notice().await, json!(["held", "nobody", "too_few_approvers"]));
    node.admin.put(&["v1", "groups", "finance"], &json!({ "members": [bob] })).await.unwrap();
    assert_eq!(next_notice().await, json!(["held", "people", null]));
}
