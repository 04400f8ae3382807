//! Claims in the log entry of their submit: they save an entry, and release nothing else.

use std::fs;

use client::Request;
use harness::Node;
use serde_json::json;
use test_support::api::eventually;
use test_support::effects::early_claims::Scene;

#[tokio::test(start_paused = true)]
async fn an_early_claim_releases_no_held_repeated_or_frozen_write() {
    let mut scene = Scene::start(Node::start).await;
    scene.until_claimed_early().await;
    let held = scene.node.submit("phone.calls", json!({ "lead_id": "a", "risky": true })).await;

    scene.until_claimed_early().await;
    let repeat = json!({ "resource": "phone.calls", "payload": { "lead_id": scene.leads } });
    let repeated = scene.node.agent.submit(&repeat, None).await.unwrap();
    assert_eq!(repeated.answer.body["status"], "duplicate_blocked");

    scene.until_claimed_early().await;
    let Scene { node, target, .. } = &mut scene;
    let freeze = json!({ "scope": "resource", "match": "phone.calls", "reason": "an outage" });
    node.admin.send(Request::put(&["v1", "freezes"], &freeze)).await.unwrap();
    let frozen = node.submit("phone.calls", json!({ "lead_id": "b" })).await;
    for (id, phase) in [(held, "held"), (frozen, "allowed")] {
        assert_eq!(node.agent.intent(&id).await.unwrap().body["phase"], phase);
    }
    target.nothing_more().await;
    node.kill().await;
}

#[tokio::test(start_paused = true)]
async fn a_write_that_was_claimed_early_waits_for_a_missing_secret() {
    let mut scene = Scene::start(Node::start).await;
    scene.until_claimed_early().await;
    let Scene { home, node, target, .. } = &mut scene;
    let token = home.path().join("token");
    fs::remove_file(&token).unwrap();
    let id = node.submit("phone.calls", json!({ "lead_id": "a" })).await;
    eventually("the write waits for its secret", || async {
        let intent = node.agent.intent(&id).await.unwrap().body;
        (intent["held_back"] == "secret_unavailable").then_some(())
    })
    .await;

    fs::write(&token, "new").unwrap();
    let called = target.next().await;
    assert_eq!((called.path.as_str(), called.header("gate-intent")), ("/?token=new", id.as_str()));
    called.answer(200, "").await;
    node.in_phase(&id, "succeeded").await;
    target.nothing_more().await;
    node.kill().await;
}
