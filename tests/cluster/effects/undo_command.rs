//! `qgate undo` against a CRM: the plan, its confirmation, the approvals, and what is exempt.

use client::{Decision, Method, Request};
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::interfaces::destination;

use crate::support::crm::{Crm, Fault};
use crate::support::node::{LOOPBACK, Node, eventually, refusal};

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
    qgate_as(node, &node.keys[0], line, exit)
}

#[track_caller]
fn qgate_as(node: &Node, key: &str, line: &str, exit: i32) -> Value {
    let words: Vec<_> = line.split(' ').chain(["--output", "json"]).collect();
    let output = node.qgate(key, &words);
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
    let billing = Request::new(Method::Put, &["v1", "destinations", "billing"]);
    node.admin.send(billing.yaml(b"kind: worker".to_vec())).await.unwrap();
    // Matching a channel reads the undo's row, even if the channel is for other resources.
    let channel = format!(
        "kind: slack\nurl: http://127.0.0.1:{}/unused\nresources: [billing]\n\
         events: [held, expiring, expired, executed, failed, in_doubt]\n",
        crm.port
    );
    let put = Request::new(Method::Put, &["v1", "channels", "billing"]);
    node.admin.send(put.yaml(channel.into_bytes())).await.unwrap();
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
    let late = write(&node, "a", 3, "held").await;
    let first = undo(&confirming(&plan), 17);
    assert_eq!(first["counts"], json!({ "blocked": 1, "changed": 1, "restored": 2 }));
    assert_eq!(first["phase"], "failed");
    assert_eq!(scores(&crm), json!([70, 55, 1, 70]));
    node.in_phase(&held, "cancelled").await;
    node.in_phase(&late, "cancelled").await;
    let shown = node.qgate(&node.keys[0], &["intent", "show", &last]);
    assert!(String::from_utf8_lossy(&shown.stdout).contains("undone by"), "{shown:?}");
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

#[tokio::test(flavor = "multi_thread")]
async fn no_write_is_restored_twice() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let crm = Crm::start(&["a", "b", "c"].map(|id| json!({ "id": id, "score": 70 }))).await;
    node.admin.send(destination(&crm)).await.unwrap();
    apply(&node, "require_approval_when: rollback").await;
    let mut writes = Vec::new();
    for record in ["a", "b", "c"] {
        writes.push(write(&node, record, 1, "succeeded").await);
    }
    let roll_back =
        async |id: &str| node.admin.post(&["v1", "intents", id, "rollback"], &json!({})).await;
    let undo = |more: &str, exit| qgate(&node, &format!("undo --agent the-agent {more}"), exit);
    roll_back(&writes[2]).await.unwrap();
    let first = undo("--yes --no-approve", 10);
    assert_eq!(first["counts"], json!({ "deferred": 1, "pending": 2 }));
    let id = first["intent_id"].as_str().unwrap();
    let second = undo("--record a --yes", 17);
    assert!(second["items"][0]["reason"].as_str().unwrap().contains(id), "{second}");
    assert!(refusal(roll_back(&writes[0]).await).message.contains(id));

    // The step fails, but restores one of its two writes.
    crm.state().faults.insert(5, Fault::Refused(422));
    let shown = node.qgate(&node.keys[0], &["intent", "approve", id, "--yes"]);
    assert!(String::from_utf8_lossy(&shown.stdout).contains("score: 1 -> 70"), "{shown:?}");
    let ended = qgate(&node, &format!("undo --show {id}"), 17);
    let restored = &writes[usize::from(scores(&crm)[1] == 70)];
    assert!(refusal(roll_back(restored).await).is("rolled_back"));
    let step = ended["rest"][0]["step_id"].as_str().unwrap();
    node.admin.post(&["v1", "intents", step, "redact"], &json!({ "reason": "17" })).await.unwrap();
    assert!(refusal(roll_back(restored).await).is("rolled_back"));
    assert_eq!(undo("--yes", 17)["counts"], json!({ "deferred": 1, "irreversible": 2 }));
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_undo_names_what_it_cannot_check_and_is_erased_with_its_writes() {
    const UUID: &str = "0A1b2c3d-0000-4000-8000-00000000abcd";
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let crm = Crm::start(&[UUID, "b", "c"].map(|id| json!({ "id": id, "score": 70 }))).await;
    node.admin.send(destination(&crm)).await.unwrap();
    let gates = "gates: [{name: all, resource: '*', policies: [require_approval_over: 9]}]";
    node.admin.put(&["v1", "policies"], &json!({ "policies": { "gates": gates } })).await.unwrap();
    let register = async |body: Value| {
        let made = node.admin.post(&["v1", "agents", "register"], &body).await.unwrap();
        made.text("apiKey").unwrap().to_owned()
    };
    let admin = register(json!({ "name": "ada", "role": "admin" })).await;
    let sam = json!({ "name": "sam", "role": "reviewer", "allowed_destinations": ["crm.*"] });
    let sam = register(sam).await;
    let single = write(&node, "c", 1, "succeeded").await;
    qgate_as(&node, &sam, &format!("intent rollback {single} --wait"), 0);
    write(&node, "b", 1, "succeeded").await;
    write(&node, UUID, 1, "succeeded").await;
    let undo = format!("undo --record {} --yes", UUID.to_uppercase());
    qgate(&node, "undo --run mistyped --yes", 1);

    // What another agent has written causes only a warning.
    let other = json!({ "resource": "hr.notes", "payload": { "id": 1 } });
    node.admin.submit(&other, None).await.unwrap();
    let first = qgate_as(&node, &sam, &undo, 0);
    assert!(first["warning"].is_string(), "{first}");
    node.submit("hr.notes", json!({ "id": 2 })).await;
    assert_eq!(qgate_as(&node, &sam, &undo, 17)["counts"], json!({ "unchecked": 1 }));
    assert!(qgate(&node, &undo, 0)["warning"].is_null());

    let redact = |record: &str| {
        let line = format!("intent redact --agent the-agent --record {record} --reason 17 --yes");
        qgate_as(&node, &admin, &line, 0)["redacted"].as_array().unwrap().len()
    };
    assert_eq!(redact("b"), 1);
    assert_eq!(qgate(&node, &undo, 17)["counts"], json!({ "unchecked": 1 }));
    assert_eq!(redact(UUID), 3, "the write, the undo and its step");
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_undo_names_the_frozen_write_ahead_of_it() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let crm = Crm::start(&["a", "b", "c"].map(|id| json!({ "id": id, "score": 70 }))).await;
    let url = format!("{{url: 'http://127.0.0.1:{}/contacts/{{{{ record.id }}}}'}}", crm.port);
    let ordered = format!("{{kind: rest, read: {url}, write: {url}, order_by: records.0.id}}");
    node.put("destinations", "crm.contacts", &ordered).await;
    apply(&node, BUDGET).await;
    // The key that must wait is not that of the newest write.
    for record in ["a", "b", "c"] {
        write(&node, record, 1, "succeeded").await;
    }
    crm.change("b", "score", json!(55));
    qgate(&node, "freeze agent the-agent --reason wrong", 0);
    let payload = json!({ "records": [{ "id": "a", "set": { "score": 2 } }] });
    let intent = json!({ "resource": "crm.contacts", "payload": payload });
    let submitted = node.agent.submit(&intent, None).await.unwrap();
    let frozen = submitted.answer.text("intentId").unwrap();
    let undo = qgate(&node, "undo --outcome succeeded --yes --no-wait", 0);
    let id = undo["intent_id"].as_str().unwrap();
    let waiting = eventually("the undo waits", || async {
        let shown = node.admin.undo(id, 0).await.unwrap();
        assert!(!shown.data.done, "it did not wait");
        shown.data.waiting_for
    });
    let why = waiting.await;
    assert!(why.contains(frozen) && why.contains("frz_"), "{why}");
    // By now, the node remembers the counts of the steps that have ended.
    for limit in [0, 1] {
        let shown = node.admin.undo(id, limit).await.unwrap().data;
        assert_eq!(json!(shown.counts), json!({ "restored": 1, "changed": 1, "pending": 1 }));
        assert_eq!(shown.rest.len() as u64, limit);
    }
    qgate(&node, &format!("intent cancel {frozen}"), 0);
    qgate(&node, &format!("undo --show {id}"), 17);
    assert_eq!(scores(&crm), json!([70, 55, 70]));
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rollback_says_when_it_needs_a_request() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let crm = Crm::start(&[json!({ "id": "a", "score": 70 })]).await;
    node.admin.send(destination(&crm)).await.unwrap();
    apply(&node, BUDGET).await;
    let id = write(&node, "a", 1, "succeeded").await;
    let url = format!("{{url: 'http://127.0.0.1:{}/contacts/{{{{ record.id }}}}'}}", crm.port);
    let manual = format!("{{kind: rest, read: {url}, write: {url}, execute: on_request}}");
    node.put("destinations", "crm.contacts", &manual).await;
    let output = node.qgate(&node.keys[0], &["intent", "rollback", &id, "--wait"]);
    let printed = String::from_utf8_lossy(&output.stdout);
    let advice = printed.lines().find_map(|line| line.split_once("qgate intent execute "));
    let (_, rollback) = advice.unwrap_or_else(|| panic!("{printed}"));
    qgate(&node, &format!("intent execute {rollback}"), 0);
    qgate(&node, &format!("intent wait {rollback} --until done"), 0);
    assert_eq!(scores(&crm), json!([70]));
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_plan_shortens_long_values_and_wide_records_unless_it_is_json() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let long = "é".repeat(20_000);
    let fields = |value: &str| Value::from_iter((100..400).map(|n| (format!("f{n}"), value)));
    let mut wide = fields("old");
    wide["id"] = "wide".into();
    let crm = Crm::start(&[json!({ "id": "long", "note": long }), wide]).await;
    node.admin.send(destination(&crm)).await.unwrap();
    apply(&node, BUDGET).await;
    let records =
        json!([{ "id": "long", "set": { "note": "" } }, { "id": "wide", "set": fields("new") }]);
    let id = node.submit("crm.contacts", json!({ "records": records })).await;
    node.in_phase(&id, "succeeded").await;
    crm.change("wide", "f399", json!("theirs"));
    let output = node.qgate(&node.keys[0], &["undo", "--resource", "crm.*", "--dry-run"]);
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(printed.lines().count() < 25, "{printed}");
    let words = printed.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in ["é…", "f399: keeps \"theirs\"", "and 292 more fields"] {
        assert!(words.contains(part), "{part}: {printed}");
    }
    let plan = qgate(&node, "undo --resource crm.* --dry-run", 0).to_string();
    assert!(plan.contains(&long) && plan.contains("f398"));
    node.stop();
}
