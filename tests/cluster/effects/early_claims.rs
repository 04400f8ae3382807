//! Claims in the log entry of their submit, and a process that is killed after them.

use std::collections::BTreeSet;

use futures::future::join_all;
use serde_json::json;
use test_support::effects::early_claims::Scene;

use crate::support::node::Node;

/// A write that is claimed while it waits for a slot would be in doubt after a crash.
#[tokio::test(flavor = "multi_thread")]
async fn early_claims_take_only_free_slots() {
    let mut scene = Scene::start(Node::start).await;
    scene.until_claimed_early().await;
    let Scene { node, target, .. } = &mut scene;
    let submit = |lead| node.submit("phone.calls", json!({ "lead_id": format!("burst {lead}") }));
    let mut waiting: BTreeSet<_> = join_all((0..8).map(submit)).await.into_iter().collect();
    let running = [target.next().await, target.next().await];
    for called in &running {
        assert!(waiting.remove(called.header("gate-intent")));
    }
    for id in &waiting {
        assert_eq!(node.agent.intent(id).await.unwrap().body["phase"], "allowed");
    }

    node.kill_9();
    node.start_again().await;
    while !waiting.is_empty() {
        let called = target.next().await;
        assert!(waiting.remove(called.header("gate-intent")), "a write was sent twice");
        called.answer(200, "").await;
    }
    target.nothing_more().await;
    node.kill_9();
}
