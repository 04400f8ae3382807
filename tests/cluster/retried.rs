//! Writes that a restore has lost are retried, and a target that honours keys has each only once.

use std::collections::BTreeMap;
use std::fs;
use std::sync::{Arc, Mutex};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::node::{LOOPBACK, Node};
use crate::support::target::Target;

const POLICY: &str = "
gates:
  - {name: refunds, resource: refund, policies: [block_when: payload.amount < 0]}
  - name: payouts
    resource: payout
    policies:
      - budgets: [{name: daily, sum: payload.amount, max: 1000, within: 24h}]
      - require_approval_when: payload.amount > 100
";

/// The first body under each idempotency key.
type Payments = Arc<Mutex<BTreeMap<String, Value>>>;

async fn pay_once(mut target: Target, payments: Payments) {
    loop {
        let call = target.next().await;
        payments
            .lock()
            .unwrap()
            .entry(call.header("idempotency-key").into())
            .or_insert(call.json());
        call.answer(200, "{}").await;
    }
}

/// Returns the intent's id and phase.
async fn submit(node: &Node, resource: &str, amount: u64) -> (String, String) {
    let intent = json!({ "resource": resource, "payload": { "amount": amount } });
    let submitted = node.agent.submit(&intent, Some(&format!("key-{amount}"))).await.unwrap();
    (submitted.id, submitted.answer.text("phase").unwrap().to_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn retries_after_a_restore_pay_once() {
    let (directory, target) = (TempDir::new().unwrap(), Target::start().await);
    let (home, payments) = (directory.path(), Payments::default());
    let settings =
        format!("{LOOPBACK}data_key_file: {0}/data.key\nbackup_dir: {0}/backups\n", home.display());
    let mut old = Node::start(home, &settings).await;
    let document =
        format!("{{kind: http, idempotency: derived, request: {{url: '{}'}}}}", target.url("/pay"));
    old.put("destinations", "*", &document).await;
    tokio::spawn(pay_once(target, payments.clone()));
    old.admin.put(&["v1", "policies"], &json!({ "policies": { "gates": POLICY } })).await.unwrap();
    let admin_key = fs::read_to_string(home.join("admin.key")).unwrap();
    let backup = old.qgate(admin_key.trim(), &["cluster", "backup", "--json"]);
    let backup: Value = serde_json::from_slice(&backup.stdout).unwrap();
    for (resource, amount) in [("refund", 1), ("payout", 2), ("refund", 6)] {
        old.in_phase(&submit(&old, resource, amount).await.0, "succeeded").await;
    }
    old.kill_9();

    let from = ["--from", backup["path"].as_str().unwrap()];
    let new = old.restored(&home.join("new"), 2, &settings, &from).await;
    let mut ids = Vec::new();
    for (resource, amount, expected) in [
        ("refund", 1, "allowed"),
        ("refund", 3, "allowed"),
        ("payout", 2, "held"),
        ("payout", 4, "held"),
    ] {
        let (id, phase) = submit(&new, resource, amount).await;
        assert_eq!(phase, expected, "{resource} of {amount}");
        ids.push(id);
    }
    let respelled = json!({ "resource": "refund", "payload": { "amount": 6.0 } });
    ids.push(new.agent.submit(&respelled, Some("key-6")).await.unwrap().id);
    let (large, _) = submit(&new, "payout", 500).await;
    let reasons = &new.admin.get(&["v1", "intents", &large]).await.unwrap().body["reasons"];
    assert_eq!(reasons[0]["rule"], "unknown_windows");
    let freezes = new.admin.get(&["v1", "freezes"]).await.unwrap().body;
    let freeze = freezes["freezes"][0]["id"].as_str().unwrap();
    new.admin.post(&["v1", "freezes", freeze, "unfreeze"], &json!({})).await.unwrap();

    let end = |more: &[&str]| {
        let words = [&["cluster", "end-precaution", "--release"], more].concat();
        let output = new.qgate(admin_key.trim(), &words);
        (output.status.code(), String::from_utf8(output.stdout).unwrap())
    };
    let (code, listed) = end(&[]);
    assert!(code == Some(2) && listed.contains(&ids[2]) && !listed.contains(&large), "{listed}");
    let (later, phase) = submit(&new, "payout", 5).await;
    assert_eq!(phase, "held", "the precaution goes on without a confirmation");
    let (code, released) = end(&["--yes"]);
    assert!(code == Some(0) && released.contains("3 of 3 released"), "{released}");
    for id in ids.iter().chain([&later]) {
        new.in_phase(id, "succeeded").await;
    }
    assert_eq!(new.admin.get(&["v1", "intents", &large]).await.unwrap().body["phase"], "held");
    let paid = |body: &Value| body["amount"].as_u64().unwrap();
    let mut amounts: Vec<_> = payments.lock().unwrap().values().map(paid).collect();
    amounts.sort_unstable();
    assert_eq!(amounts, [1, 2, 3, 4, 5, 6]);
}
