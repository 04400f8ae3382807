//! `qgate undo` against a CRM: the plan, its confirmation, the approvals, and what is exempt.

use client::{Decision, Request};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::effects::interfaces::destination;
use crate::support::crm::Crm;
use crate::support::node::{LOOPBACK, Node};

const BUDGET: &str = "budgets: [{name: hourly, max: 5, within: 1h}]";

async fn apply(node: &Node, rules: &str) {
    let gates = format!("gates: [{{name: crm, resource: crm.contacts, policies: [{rules}]}}]");
    node.admin.put(&["v1", "policies"], &json!({ "policies": { "gates": gates } })).await.unwrap();
}

async fn write(node: &Node, record: &str, score: u32, phase: &str) -> String {
    let payload = json!({ "records": [{ "id": record, "set": { "score": score } }] });
    let id = node.submit("crm.contacts", payload).await;
    node.in_phase(&id, phase).await;
    id
}

/// Runs a command as the reviewer, and returns the JSON that it prints.
#[track_caller]
fn qgate(node: &Node, line: &str, exit: i32) -> Value {
    let words: Vec<_> = line.split(' ').chain(["--output", "json"]).collect();
    let output = node.qgate(&node.keys[0], &words);
    assert_eq!(output.status.code(), Some(exit), "{line}: {output:?}");
    let printed = if output.stdout.is_empty() { output.stderr } else { output.stdout };
    serde_json::from_slice(&printed).unwrap()
}

fn scores(crm: &Crm) -> Value {
    crm.rows().iter().map(|row| row["score"].clone()).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn an_undo_restores_what_was_confirmed_and_can_be_repeated() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let crm = Crm::start(&["a", "b", "c", "d"].map(|id| json!({ "id": id, "score": 70 }))).await;
    node.admin.send(destination(&crm)).await.unwrap();
    apply(&node, BUDGET).await;
    for (record, score) in [("a", 1), ("a", 2), ("b", 1), ("c", 1)] {
        write(&node, record, score, "succeeded").await;
    }
    let undo = |more: &str, exit| qgate(&node, &format!("undo --resource crm.* {more}"), exit);
    let confirming = |plan: &Value| format!("--digest {}", plan["digest"].as_str().unwrap());
    let outdated = undo("--dry-run", 0);
    let last = write(&node, "d", 1, "succeeded").await;
    assert_eq!(undo(&confirming(&outdated), 1)["code"], "plan_changed");
    undo("--reason unconfirmed", 2);

    // The budget is used up, the agent is frozen, and a rule blocks one of the records.
    let held = write(&node, "d", 2, "held").await;
    let agent = node.agent.send(Request::get(&["v1", "agents", "self"])).await.unwrap().body;
    let freeze = json!({ "scope": "agent", "match": agent["id"], "reason": "wrong scores" });
    node.admin.put(&["v1", "freezes"], &freeze).await.unwrap();
    apply(&node, &format!("{BUDGET}, block_when: \"record.id == 'c'\"")).await;
    crm.change("b", "score", json!(55));
    let plan = undo("--dry-run", 0);
    assert_eq!(plan["counts"], json!({ "blocked": 1, "changed": 1, "pending": 2 }));
    let first = undo(&confirming(&plan), 17);
    assert_eq!(first["counts"], json!({ "blocked": 1, "changed": 1, "restored": 2 }));
    assert_eq!(first["phase"], "failed");
    assert_eq!(scores(&crm), json!([70, 55, 1, 70]));
    node.in_phase(&held, "cancelled").await;
    let budgets = node.admin.send(Request::get(&["v1", "budgets"])).await.unwrap().body;
    assert_eq!(budgets["budgets"][0]["used"].to_string().trim_matches('"'), "5", "{budgets}");

    apply(&node, "require_approval: always, reviser_may_approve: false").await;
    let second = undo("--record c --yes", 10);
    assert_eq!(second["approvals"], 0, "the starter's approval counted");
    let id = second["intent_id"].as_str().unwrap();
    node.admin.approve(id, &Decision::default()).await.unwrap();
    assert_eq!(qgate(&node, &format!("undo --show {id}"), 0)["restored"], 1);
    assert_eq!(scores(&crm), json!([70, 55, 70, 70]));
    assert_eq!(undo("--yes", 17)["counts"], json!({ "changed": 1 }));

    let statistics = node.admin.send(Request::get(&["v1", "statistics"])).await.unwrap().body;
    let rules = statistics["rules"].as_array().unwrap();
    assert!(rules.iter().all(|rule| rule["reviews"]["approved"] == 0), "{statistics}");
    let reason = json!({ "reason": "erasure request" });
    let erased = node.admin.post(&["v1", "intents", &last, "redact"], &reason).await.unwrap().body;
    assert!(erased.to_string().contains(first["intent_id"].as_str().unwrap()), "{erased}");
    node.stop();
}
