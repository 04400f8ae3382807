//! A batch of mails that a person approved: the gate sends each of them, once.

use std::collections::BTreeMap;

use client::{Decision, Verdict};
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::mails::serve;
use tokio::net::TcpListener;
use tokio::sync::mpsc;

use crate::support::node::{LOOPBACK, Node};

const GATES: &str = include_str!("../../fixtures/incident/gates.yaml");
const BATCH: &str = include_str!("../../fixtures/incident/broken-template.json");
const MAIL: &str = include_str!("../../fixtures/settings/mail.yaml");

#[tokio::test(flavor = "multi_thread")]
async fn an_approved_batch_is_sent_once() {
    let home = TempDir::new().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let (taken, mut mails) = mpsc::unbounded_channel();
    tokio::spawn(serve(listener, taken));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let policies = json!({ "policies": { "gates": GATES } });
    node.admin.put(&["v1", "policies"], &policies).await.unwrap();
    let server = format!("server: {{ host: 127.0.0.1, port: {port}, tls: off }}");
    let lines = MAIL.lines().map(|line| if line.starts_with("server:") { &*server } else { line });
    node.put("destinations", "email.batch", &lines.collect::<Vec<_>>().join("\n")).await;

    let batch: Value = serde_json::from_str(BATCH).unwrap();
    let held = node.agent.submit(&batch, None).await.unwrap();
    assert_eq!(held.verdict, Verdict::Held, "a template was not filled in");
    node.reviewer.approve(&held.id, &Decision::default()).await.unwrap();
    node.in_phase(&held.id, "succeeded").await;
    let intent = node.reviewer.intent(&held.id).await.unwrap().body;
    assert_eq!(intent["carried_out_by"]["url"], format!("smtp://127.0.0.1:{port}"));
    let expected = batch["payload"]["messages"].as_array().unwrap();
    let order = node.order(&held.id, 1).await;
    assert_eq!(order["result"]["accepted"], json!([[1, expected.len()]]));
    node.stop();

    let mut got: BTreeMap<String, u32> = BTreeMap::new();
    while let Ok(to) = mails.try_recv() {
        *got.entry(to).or_default() += 1;
    }
    let to = |mail: &Value| (format!("RCPT TO:<{}>", mail["to"].as_str().unwrap()), 1);
    assert_eq!(got, expected.iter().map(to).collect());
}
