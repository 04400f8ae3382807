//! Foreign keys, a leader that dies during an undo, and rollbacks in the wrong order.

use std::path::Path;

use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{POLICY, create_tables, ended, finished, plan, roll_back, rows, set_policy};
use super::{start_undo, undo, write};
use crate::effects::interfaces;
use crate::effects::previews::with_phone;
use crate::support::cluster::Cluster;
use crate::support::crm::Fault;
use crate::support::node::{LOOPBACK, Node, refusal};
use crate::support::ports::base_port;
use crate::support::postgres::Postgres;
use crate::support::{DEADLINE, fixture};

const CONTACTS: &str = "crm.contacts";

const SHOP: &str = "
    CREATE TABLE customers (id int PRIMARY KEY, parent int REFERENCES customers);
    CREATE TABLE orders (id int PRIMARY KEY, customer int REFERENCES customers ON DELETE CASCADE);
    INSERT INTO customers VALUES (1, NULL), (2, NULL), (3, 2);
    INSERT INTO orders VALUES (1, 1), (2, 2)";

#[tokio::test(flavor = "multi_thread")]
async fn an_undo_follows_foreign_keys_and_keeps_a_row_that_somebody_refers_to() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    // Neither rule can be evaluated as intended for a rollback, which has no metadata.
    let rules = "block_when: 'metadata.ticket == 0', block_when: '!has(metadata.ticket)'";
    set_policy(&node.admin, &POLICY.replace("require_approval_over: 100", rules)).await;
    let database = create_tables(&node, &server, SHOP, &["customers", "orders"]).await;
    let tables = async || [rows(&database, "customers").await, rows(&database, "orders").await];
    let before = tables().await;
    for (table, record) in [
        ("orders", json!({ "op": "delete", "id": 1 })),
        ("customers", json!({ "op": "delete", "id": 1 })),
        ("customers", json!({ "op": "insert", "id": 4, "set": {} })),
        ("orders", json!({ "op": "insert", "id": 4, "set": { "customer": 4 } })),
        ("orders", json!({ "id": 2, "set": { "customer": 4 } })),
        ("customers", json!({ "id": 3, "set": { "parent": 4 } })),
        ("customers", json!({ "op": "delete", "id": 2 })),
        ("customers", json!({ "op": "insert", "id": 5, "set": {} })),
    ] {
        write(&node.agent, &format!("crm.{table}"), json!([record])).await;
    }
    database.batch_execute("INSERT INTO orders VALUES (9, 5)").await.unwrap();
    let result = undo(&node.reviewer, "crm.*").await;
    assert_eq!(result["counts"], json!({ "restored": 7, "failed": 1 }), "{result}");
    assert!(result["rest"][0]["reason"].as_str().unwrap().contains("cascade"), "{result}");

    assert_eq!(database.execute("DELETE FROM orders WHERE id = 9", &[]).await.unwrap(), 1);
    assert_eq!(undo(&node.reviewer, "crm.*").await["counts"], json!({ "restored": 1 }));
    assert_eq!(tables().await, before);
    node.stop();
}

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
