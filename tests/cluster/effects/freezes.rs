//! A freeze on the command line lists the calls in flight, and outlasts a killed process.

use std::process::Output;

use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::freezes::{lead, running};

use crate::support::node::{LOOPBACK, Node};
use crate::support::target::Target;

/// What a command that ended well printed as JSON.
#[track_caller]
fn printed(output: &Output) -> Value {
    assert!(output.status.success(), "{output:?}");
    serde_json::from_slice(&output.stdout).expect("it is JSON")
}

fn freeze(node: &Node, words: &[&str]) -> Value {
    let words = [&["--output", "json", "freeze"], words, &["--reason", "vendor outage"]].concat();
    printed(&node.qgate(&node.keys[0], &words))
}

fn unfreeze(node: &Node, freeze: &Value) {
    let id = freeze["id"].as_str().expect("an id");
    let ended = printed(&node.qgate(&node.keys[0], &["--output", "json", "unfreeze", id]));
    assert_eq!(ended["ended"], json!(true));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_freeze_names_what_is_on_its_way_and_nothing_else_starts_before_it_ends() {
    let home = TempDir::new().unwrap();
    let mut target = Target::start().await;
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let document = format!("kind: http\nrequest: {{url: \"{}\", timeout: 2m}}\n", target.url("/"));
    node.put("destinations", "phone.calls", &document).await;
    let started = node.submit("phone.calls", lead(1)).await;
    let called = target.next().await;
    let frozen = freeze(&node, &["resource", "phone.*"]);
    assert_eq!((&frozen["settled"], running(&frozen)), (&json!(true), vec![&*started]));
    let waits = node.submit("phone.calls", lead(2)).await;
    let intent = node.agent.intent(&waits).await.unwrap().body;
    assert_eq!((&intent["phase"], &intent["held_back"]), (&json!("allowed"), &json!("frozen")));
    assert_eq!(intent["frozen_by"], frozen["id"]);
    called.answer(200, "").await;
    node.in_phase(&started, "succeeded").await;

    // It survives a restart of the process, and the change of the leader with it.
    node.kill_9();
    node.start_again().await;
    let listed = printed(&node.qgate(&node.keys[0], &["--output", "json", "freeze", "--list"]));
    assert_eq!(listed["freezes"][0]["id"], frozen["id"]);
    let elsewhere = node.submit("phone.other", lead(3)).await;
    assert_eq!(node.agent.intent(&elsewhere).await.unwrap().body["held_back"], json!("frozen"));
    target.nothing_more().await;
    unfreeze(&node, &frozen);
    let called = target.next().await;
    assert_eq!(called.header("gate-intent"), waits);
    called.answer(200, "").await;
    let intent = node.in_phase(&waits, "succeeded").await;
    assert_eq!((&intent["held_back"], &intent["frozen_by"]), (&Value::Null, &Value::Null));
    node.stop();
    target.nothing_more().await;
}
