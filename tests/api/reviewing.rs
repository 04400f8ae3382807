//! Reviewing on the command line: confirmations at a terminal, filters, and bounds.

use std::io::Write as _;
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::node::Node;

const HOLD_ALL: &str =
    "gates: [{name: all, resource: '*', policies: [{require_approval: always}]}]";

async fn holding_node(home: &TempDir) -> Node {
    let node = Node::start(home.path(), "").await;
    node.put("policies", "all", HOLD_ALL).await;
    node
}

/// The JSON output of a reviewer's command, which must succeed.
fn as_reviewer(node: &Node, words: &[&str]) -> Value {
    let done = node.qgate(&node.keys[0], &[words, &["--output", "json"]].concat());
    assert!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    serde_json::from_slice(&done.stdout).unwrap()
}

/// Approves an intent at a terminal, which `script` provides. Returns what the terminal shows.
fn approve_at_terminal(node: &Node, id: &str, answers: &str) -> String {
    let mut script = Command::new("script")
        .args(["--quiet", "--command", r#""$QGATE" intent approve "$INTENT""#, "/dev/null"])
        .envs([("QGATE", env!("CARGO_BIN_EXE_qgate")), ("INTENT", id), ("SHELL", "/bin/sh")])
        .envs([("QGATE_ENDPOINT", &node.http), ("QGATE_API_KEY", &node.keys[0])])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    // The input stays open until the command has ended.
    let mut input = script.stdin.take().unwrap();
    input.write_all(answers.as_bytes()).unwrap();
    String::from_utf8(script.wait_with_output().unwrap().stdout).unwrap()
}

#[tokio::test]
async fn a_terminal_asks_again_before_it_approves_what_was_rejected() {
    let home = TempDir::new().unwrap();
    let node = holding_node(&home).await;
    let payload = json!({ "sql": "DELETE FROM customers WHERE id = 7" });
    let first = node.submit("db.query", payload.clone()).await;
    let reject = ["intent", "reject", &first, "--request-changes", "--reason", "wrong customer"];
    as_reviewer(&node, &reject);
    assert_eq!(node.agent.intent(&first).await.unwrap().body["changes_requested"], true);

    let again = node.submit("db.query", payload).await;
    let agent = node.agent.get(&["v1", "agents", "self"]).await.unwrap();
    let agent = format!("{} ({})", agent.text("name").unwrap(), agent.text("id").unwrap());
    for (answers, phase) in [("y\nn\n", "held"), ("y\ny\n", "allowed")] {
        let shown = approve_at_terminal(&node, &again, answers);
        for expected in ["DELETE FROM customers", &agent, "wrong customer", "Approve it although"] {
            assert!(shown.contains(expected), "no {expected:?} in\n{shown}");
        }
        assert_eq!(node.agent.intent(&again).await.unwrap().body["phase"], phase);
    }
}

#[tokio::test]
async fn flags_filter_intents_sort_a_kind_and_bound_a_standing_approval() {
    let home = TempDir::new().unwrap();
    let node = holding_node(&home).await;
    let refund = async |order: &str, amount: u64| {
        node.submit("billing.refund", json!({ "order": order, "amount": amount })).await
    };
    let (small, large) = (refund("alpha", 600).await, refund("beta", 58_000).await);
    let ids = |list: Value| {
        let rows = list["intents"].as_array().unwrap().iter();
        rows.map(|row| row["id"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    let queue = as_reviewer(&node, &["queue", "list"]);
    let kind = queue["groups"][0]["kind"].as_str().unwrap();
    let sorted = as_reviewer(&node, &["queue", "show", kind, "--sort", "largest:amount"]);
    assert_eq!(ids(sorted), [&*large, &small]);

    let sample = node.agent.intent(&small).await.unwrap();
    let digest = sample.text("approval_digest").unwrap();
    let create = format!(
        "standing create {small} --digest {digest} --max-intents 9 --for 1h \
         --where record.amount<=600 --sum record.amount --max-total 1000"
    );
    as_reviewer(&node, &create.split(' ').collect::<Vec<_>>());
    for (amount, phase) in [(601, "held"), (599, "allowed"), (402, "held"), (401, "allowed")] {
        let id = refund("gamma", amount).await;
        assert_eq!(node.agent.intent(&id).await.unwrap().body["phase"], phase, "{amount}");
    }

    as_reviewer(&node, &["intent", "approve", &large, "--yes"]);
    let reviewer = node.reviewer.get(&["v1", "agents", "self"]).await.unwrap();
    let approver = format!("--search beta --approver {}", reviewer.text("id").unwrap());
    let other = approver.replace("beta", "alpha");
    for (filter, expected) in [
        ("--search alpha --since 2020-01-01", vec![&*small]),
        ("--search alpha --until 2020-01-01", vec![]),
        (&approver, vec![&large]),
        (&other, vec![]),
    ] {
        let words: Vec<_> = ["intent", "list"].into_iter().chain(filter.split(' ')).collect();
        assert_eq!(ids(as_reviewer(&node, &words)), expected, "{filter}");
    }
}

#[tokio::test]
async fn approving_the_rest_of_a_run_approves_its_sample_and_leaves_a_valid_audit_log() {
    let home = TempDir::new().unwrap();
    let node = Node::start(home.path(), "").await;
    let gates = "gates: [{name: crm, resource: crm.contacts, policies: [
        {require_approval_over: {over: 1, within: 1h}}]}]";
    node.put("policies", "gates", gates).await;
    let update = async |id: u64, phase: &str| {
        let payload = json!({ "id": id, "stage": "won" });
        let intent = json!({ "resource": "crm.contacts", "payload": payload, "run": "nightly" });
        let submitted = node.agent.submit(&intent, None).await.unwrap();
        assert_eq!(submitted.answer.body["phase"], phase, "record {id}");
        submitted
    };
    update(1, "allowed").await;
    let sample = update(2, "held").await;
    let (id, digest) = (&sample.id, sample.answer.text("approval_digest").unwrap());
    let create =
        format!("standing create {id} --digest {digest} --rest-of-run --max-records 2 --for 1h");
    assert_eq!(as_reviewer(&node, &create.split(' ').collect::<Vec<_>>())["run"], "nightly");
    assert_eq!(node.agent.intent(id).await.unwrap().body["phase"], "allowed");
    for (id, phase) in [(3, "allowed"), (4, "allowed"), (5, "held")] {
        update(id, phase).await;
    }

    let [keys, file] = ["keys", "export"].map(|command| {
        let path = home.path().join(format!("{command}.txt"));
        let done = node.qgate(&node.keys[0], &["audit", command, "--out", path.to_str().unwrap()]);
        assert!(done.status.success(), "{done:?}");
        path
    });
    verify::check(&verify::Files { file, keys, witnesses: None, trusted: None }).unwrap();
}
