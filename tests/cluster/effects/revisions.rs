//! A revised intent on a real node: from the command line to its target, its webhook and its proof.

use std::fs;

use serde_json::json;
use tempfile::TempDir;

use crate::support::node::{LOOPBACK, Node, eventually};
use crate::support::target::Target;

#[tokio::test(flavor = "multi_thread")]
async fn the_gate_writes_what_was_approved_and_the_log_verifies() {
    let home = TempDir::new().unwrap();
    let (mut target, mut hook) = (Target::start().await, Target::start().await);
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let document = format!("kind: http\nrequest: {{url: \"{}\", timeout: 2m}}\n", target.url("/"));
    node.put("destinations", "crm.refunds", &document).await;
    let [reviewer, agent] = node.keys.clone();
    let qgate = |key: &str, words: &[&str], code| {
        let output = node.qgate(key, words);
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let id = node.submit("crm.refunds", json!({ "amount": 900 })).await;
    let register = json!({ "intentId": id, "url": hook.url("/"), "events": ["executed"] });
    node.agent.post(&["v1", "webhooks", "register"], &register).await.unwrap();

    let file = home.path().join("payload.json");
    fs::write(&file, "\u{feff}{\"amount\": 90}\r\n").unwrap();
    let revise = ["intent", "revise", &id, file.to_str().unwrap()];
    qgate(&reviewer, &revise, 2);
    qgate(&reviewer, &["intent", "revise", &id, "--payload", "{amount: 9}", "--yes"], 2);
    qgate(&agent, &[&revise[..], &["--yes"]].concat(), 1);
    let is_the_change = |text: String| {
        text.lines().any(|line| line.split_whitespace().eq(["$.amount", "900", "90"]))
    };
    assert!(is_the_change(qgate(&reviewer, &[&revise[..], &["--dry-run"]].concat(), 0)));
    assert_eq!(node.reviewer.intent(&id).await.unwrap().body["revision"], 1);
    assert!(is_the_change(qgate(&reviewer, &[&revise[..], &["--yes"]].concat(), 0)));
    assert!(is_the_change(qgate(&reviewer, &["intent", "approve", &id, "--yes"], 0)));

    let call = target.next().await;
    assert_eq!(call.json(), json!({ "amount": 90 }));
    let mut notified = async |event: &str| {
        let notice = hook.next().await;
        assert_eq!(notice.json()["event"], event);
        notice.answer(204, "").await;
    };
    notified("approved").await;
    call.answer(200, "").await;
    notified("executed").await;

    let (receipt, keys) = (home.path().join("receipt.txt"), home.path().join("keys.txt"));
    let text = eventually("its leaves are signed", || async {
        let answer = node.reviewer.get(&["v1", "intents", &id, "receipt"]).await.ok()?;
        answer.text("receipt").map(str::to_owned)
    });
    fs::write(&receipt, text.await).unwrap();
    qgate(&reviewer, &["audit", "keys", "--out", keys.to_str().unwrap()], 0);
    verify::check(&verify::Files { file: receipt, keys, witnesses: None, trusted: None }).unwrap();
    node.stop();
    target.nothing_more().await;
}
