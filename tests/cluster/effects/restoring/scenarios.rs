//! A leader that dies during an undo, and rollbacks in the wrong order.

use std::path::Path;

use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::interfaces;
use test_support::effects::previews::with_phone;
use test_support::effects::restoring::{
    POLICY, ended, finished, plan, roll_back, set_policy, start_undo, write,
};

use crate::support::cluster::Cluster;
use crate::support::crm::Fault;
use crate::support::node::{LOOPBACK, Node, refusal};
use crate::support::ports::base_port;
use crate::support::{DEADLINE, fixture};

const CONTACTS: &str = "crm.contacts";

#[tokio::test(flavor = "multi_thread")]
async fn an_undo_restores_each_record_once_although_the_leader_is_killed() {
    let home = TempDir::new().unwrap();
    let (crm, before) = interfaces::contacts().await;
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port());
    let [admin, agent, reviewer] =
        ["/admin_key", "/agent_key", "/reviewer_keys/0"].map(|key| cluster.client(key, 0));
    set_policy(&admin, POLICY).await;
    admin.send(interfaces::destination(&crm)).await.unwrap();
    for (phone, some) in [("1", &before[..15]), ("2", &before[5..20])] {
        let records = some.iter().map(|row| json!({ "id": row["id"], "set": { "phone": phone } }));
        write(&agent, CONTACTS, records.collect()).await;
    }
    let corrected = before[7]["id"].as_str().unwrap();
    crm.change(corrected, "phone", json!("3"));
    let follower = cluster.client_at_within(cluster.follower().await, "/reviewer_keys/0", DEADLINE);
    assert_eq!(plan(&follower, CONTACTS).await["counts"], json!({ "pending": 19, "changed": 1 }));

    let tenth = crm.state().writes + 10;
    crm.state().faults.insert(tenth, Fault::Held);
    crm.state().written.clear();
    let id = start_undo(&reviewer, CONTACTS).await;
    crm.holds_an_answer().await;
    let leader = cluster.leader().await;
    cluster.signal(leader, Signal::KILL);
    cluster.gone(leader);
    let result = finished(&reviewer, &id).await;
    assert_eq!(result["counts"], json!({ "restored": 19, "changed": 1 }), "{result}");
    assert_eq!(crm.rows(), with_phone(&before, corrected, "3"));
    assert!(crm.state().written.values().all(|fences| fences.len() == 1));
    let running: Vec<u64> = cluster.ids().into_iter().filter(|node| *node != leader).collect();
    cluster.stop(&running);
}

#[tokio::test(flavor = "multi_thread")]
async fn single_rollbacks_say_what_they_left_can_be_repeated_and_keep_their_order() {
    let home = TempDir::new().unwrap();
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let (crm, before) = interfaces::contacts().await;
    set_policy(&node.admin, POLICY).await;
    node.admin.send(interfaces::destination(&crm)).await.unwrap();
    let phones = |records: usize, phone: u32| -> Value {
        let record = |row: &Value| json!({ "id": row["id"], "set": { "phone": phone } });
        before[..records].iter().map(record).collect()
    };
    let mut writes = vec![write(&node.agent, CONTACTS, phones(2, 0)).await];
    for phone in 1..6 {
        writes.push(write(&node.agent, CONTACTS, phones(1, phone)).await);
    }
    let output = node.qgate(&node.keys[0], &["intent", "rollback", &writes[0], "--wait"]);
    let printed = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(17), "{output:?}");
    assert!(printed.contains("restored 1 of 2 records"), "{printed}");
    assert!(printed.contains(before[0]["id"].as_str().unwrap()), "{printed}");
    assert!(printed.contains(&format!("again: qgate intent rollback {}", writes[0])), "{printed}");
    let repeated = ended(&node.agent, &roll_back(&node.agent, &writes[0]).await).await;
    assert_eq!(repeated["phase"], "failed");
    assert_eq!(repeated["rollback_result"]["records"], 1, "it repeats only the rest");
    // A step of an undo looks the same, and a rollback of one of its writes would miss the others.
    let shown = node.qgate(&node.keys[0], &["intent", "show", repeated["id"].as_str().unwrap()]);
    let shown = String::from_utf8_lossy(&shown.stdout);
    assert!(shown.contains("restored 0 of 1") && !shown.contains("intent rollback"), "{shown}");

    // The freeze has all of them start at the same moment.
    let freeze = json!({ "scope": "resource", "match": CONTACTS, "reason": "repair" });
    let freeze = node.admin.put(&["v1", "freezes"], &freeze).await.unwrap();
    let mut last = String::new();
    for id in writes.iter().rev() {
        last = roll_back(&node.agent, id).await;
    }
    let path = ["v1", "freezes", freeze.text("id").unwrap(), "unfreeze"];
    node.admin.post(&path, &json!({})).await.unwrap();
    assert_eq!(ended(&node.agent, &last).await["phase"], "succeeded");
    assert_eq!(crm.rows(), before);
    let path = ["v1", "intents", &writes[0], "rollback"];
    assert!(refusal(node.agent.post(&path, &json!({})).await).is("rolled_back"));
    node.stop();
}
