//! The executor's queues: backlogs, ordered intents, hanging targets and unreachable ones.

use std::collections::BTreeSet;

use futures::{StreamExt as _, stream};
use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::{LOOPBACK, eventually};
use test_support::target::Target;
use tokio::net::TcpSocket;

async fn add_destination(node: &Node, name: &str, url: &str, more: &str) {
    let document = format!("kind: http\nrequest: {{url: '{url}', timeout: 2m}}\n{more}\n");
    node.put("destinations", name, &document).await;
}

#[tokio::test(start_paused = true)]
async fn a_backlog_survives_a_restart_and_its_hanging_calls_delay_no_other_destination() {
    let home = TempDir::new().unwrap();
    let (mut hanging, mut healthy) = (Target::start().await, Target::start().await);
    let mut node = Node::start(home.path(), LOOPBACK).await;
    add_destination(&node, "phone.slow", &hanging.url("/"), "concurrency: 1").await;
    add_destination(&node, "phone.fast", &healthy.url("/"), "order_by: rep").await;
    let submits =
        stream::iter(0..260).map(|lead| node.submit("phone.slow", json!({ "lead_id": lead })));
    submits.buffered(16).count().await;
    let _in_doubt = hanging.next().await;
    node.kill().await;
    node.start_again().await;

    let mut calls = vec![hanging.next().await];
    add_destination(&node, "phone.slow", &hanging.url("/"), "concurrency: 256").await;
    while calls.len() < 256 {
        calls.push(hanging.next().await);
    }
    let entries: BTreeSet<_> = calls.iter().map(|call| call.fence()).collect();
    assert!(entries.len() < calls.len(), "claims share log entries");

    let mut ordered = Vec::new();
    for lead in ["a", "b", "c"] {
        ordered.push(node.submit("phone.fast", json!({ "lead_id": lead, "rep": 1 })).await);
    }
    for id in &ordered {
        let called = healthy.next().await;
        assert_eq!(called.header("gate-intent"), id);
        healthy.nothing_more().await;
        called.answer(200, "").await;
    }
    hanging.nothing_more().await;
    node.kill().await;
}

#[tokio::test(start_paused = true)]
async fn a_write_waits_for_an_unreachable_target_unless_its_destination_says_otherwise() {
    let home = TempDir::new().unwrap();
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let url = format!("http://{}/", socket.local_addr().unwrap());
    let mut node = Node::start(home.path(), LOOPBACK).await;
    add_destination(&node, "phone.fails", &url, "if_unreachable: fail").await;
    add_destination(&node, "phone.waits", &url, "").await;
    let fails = node.submit("phone.fails", json!({ "lead_id": 1 })).await;
    let waits = node.submit("phone.waits", json!({ "lead_id": 2 })).await;
    node.in_phase(&fails, "failed").await;
    let message = eventually("the status names the cause", || async {
        let status = node.admin.get(&["v1", "cluster"]).await.ok()?.body;
        let mut warnings = status["warnings"].as_array()?.iter();
        let warning = warnings.find(|warning| warning["code"] == "destination_paused")?;
        Some(warning["message"].to_string())
    })
    .await;
    assert!(message.contains("phone.waits") && message.contains("no connection"), "{message}");
    assert!(node.metric("gate_targets_unreachable_total").await >= 2.0);
    let later = node.submit("phone.waits", json!({ "lead_id": 3 })).await;

    node.stop().await;
    let mut target = Target::on(socket.listen(16).unwrap());
    node.start_again().await;
    for id in [&waits, &later] {
        target.next().await.answer(200, "").await;
        node.in_phase(id, "succeeded").await;
    }
    assert_eq!(node.trail(&later, "execution_claimed").await.len(), 1, "no attempt while paused");
    node.stop().await;
    target.nothing_more().await;
}
