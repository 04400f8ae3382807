//! A write of five records that a freeze has paused after the second.

use client::Request;
use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::LOOPBACK;
use test_support::crm::Fault;
use test_support::effects::halfway::{BLOCK, apply, freeze_halfway, let_it_pause, policies};

#[tokio::test(start_paused = true)]
async fn a_dry_run_counts_a_paused_write_that_a_new_rule_would_stop() {
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), LOOPBACK).await;
    let (crm, intent, _) = freeze_halfway(&node, "", Fault::Delayed).await;
    let_it_pause(&node, &crm, &intent).await;
    for (rule, stopped) in [(BLOCK, 1), ("require_approval: always", 0)] {
        let trial = Request::post(&["v1", "policies", "backtest"], &policies(rule));
        let mut events = node.admin.events(trial);
        let waiting = loop {
            let event = events.next().await.unwrap().data;
            if let Some(waiting) = event.get("waiting") {
                break waiting.clone();
            }
        };
        assert_eq!([&waiting["judged"], &waiting["stopped"]], [1, stopped], "{rule}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_paused_write_resumes_despite_a_new_hold_and_its_own_effects() {
    let own_effect = "block_when: before.score == 0";
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let (crm, intent, freeze) = freeze_halfway(&node, own_effect, Fault::Delayed).await;
    let_it_pause(&node, &crm, &intent).await;
    apply(&node, &format!("{own_effect}, require_approval: always")).await;
    node.reviewer.post(&["v1", "freezes", &freeze, "unfreeze"], &json!({})).await.unwrap();
    node.in_phase(&intent, "succeeded").await;
    node.stop().await;
    let scores: Value = crm.rows().iter().map(|row| row["score"].clone()).collect();
    assert_eq!(scores, json!([0, 0, 0, 0, 0]));
    assert_eq!(crm.state().writes, 5);
}
