//! All nodes agree on what intents wait for, also after a restart and under a new leader, and a
//! channel is told when nobody can approve.

use std::path::Path;

use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::cluster::Cluster;
use crate::support::fixture;
use crate::support::node::{LOOPBACK, Node, eventually};
use crate::support::ports::base_port;
use crate::support::target::Target;

const POLICY: &str = "
gates:
  - {name: notes, resource: note, policies: [require_approval: always]}
  - {name: mails, resource: mail, policies: [require_approval_over: 100]}
  - name: purchases
    resource: purchase
    policies: [require_approval: always, require_approvals: {group: finance, count: 1}]
";
const NOBODY: &str = "gate_intents_waiting{kind=\"nobody\"}";

/// Registers a reviewer as the only member of `finance`, and returns the id of that account.
async fn set_up(admin: &client::Client, name: &str) -> String {
    let reviewer = json!({ "name": name, "role": "reviewer" });
    let account = admin.post(&["v1", "agents", "register"], &reviewer).await.unwrap();
    let id = account.text("agentId").unwrap().to_owned();
    admin.put(&["v1", "groups", "finance"], &json!({ "members": [id] })).await.unwrap();
    admin.put(&["v1", "policies"], &json!({ "policies": { "gates": POLICY } })).await.unwrap();
    id
}

async fn kinds_at(cluster: &Cluster, node: u64, ids: &[String]) -> Vec<Value> {
    let (admin, mut kinds) = (cluster.client_at(node, "/admin_key"), Vec::new());
    for id in ids {
        let read = || async { admin.get(&["v1", "intents", id]).await.ok() };
        kinds.push(eventually("the node answers", read).await.body["waiting_for"]["kind"].clone());
    }
    kinds
}

#[tokio::test(flavor = "multi_thread")]
async fn followers_restarted_nodes_and_new_leaders_agree() {
    let home = TempDir::new().expect("a directory");
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port());
    let first = cluster.leader().await;
    let (admin, agent) = (cluster.client("/admin_key", 0), cluster.client("/agent_key", 0));
    let (ann, mut ids) = (set_up(&admin, "ann").await, Vec::new());
    for resource in ["note", "mail", "purchase"] {
        let intent = json!({ "resource": resource, "payload": { "id": 1 } });
        ids.push(agent.submit(&intent, None).await.unwrap().id);
    }
    admin.post(&["v1", "agents", &ann, "revoke"], &json!({})).await.unwrap();

    for is_replaced in [false, true] {
        if is_replaced {
            cluster.signal(first, Signal::KILL);
            cluster.gone(first);
            cluster.start_again(first);
            cluster.ready(first).await;
        }
        for node in cluster.ids() {
            assert_eq!(kinds_at(&cluster, node, &ids).await, ["people", "caller", "nobody"]);
        }
        let is_counted = async || cluster.metric(cluster.leader().await, NOBODY) > 0.0;
        eventually("the leader counts it", || async { is_counted().await.then_some(()) }).await;
    }
    cluster.stop(&cluster.ids());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_channel_is_told_that_nobody_can_approve_and_that_somebody_can_again() {
    let (home, mut chat) = (TempDir::new().unwrap(), Target::start().await);
    let node = Node::start(home.path(), LOOPBACK).await;
    // A key that the admin makes after the submit could not approve through the admin's group.
    let bob = set_up(&node.admin, "bob").await;
    let ann = set_up(&node.admin, "ann").await;
    let channel = format!("{{kind: webhook, url: '{}', events: [held]}}", chat.url("/chat"));
    node.put("channels", "chat", &channel).await;
    let mut next_notice = async || {
        let call = chat.next().await;
        let body = call.json();
        call.answer(200, "{}").await;
        json!([body["event"], body["waitingFor"]["kind"], body["waitingFor"]["cause"]])
    };
    node.submit("purchase", json!({ "amount": 5 })).await;
    assert_eq!(next_notice().await, json!(["held", "people", null]));
    node.admin.post(&["v1", "agents", &ann, "revoke"], &json!({})).await.unwrap();
    assert_eq!(next_notice().await, json!(["held", "nobody", "too_few_approvers"]));
    node.admin.put(&["v1", "groups", "finance"], &json!({ "members": [bob] })).await.unwrap();
    assert_eq!(next_notice().await, json!(["held", "people", null]));
}
