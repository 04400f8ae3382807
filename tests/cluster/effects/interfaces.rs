//! A CRM behind an HTTP interface: its records are previewed before they change, written one by
//! one, each once even if the leader is killed in between, and restored except for what others
//! changed.

use std::path::Path;

use client::{Client, Decision};
use rustix::process::Signal;
use serde_json::json;
use tempfile::TempDir;
use test_support::effects::databases::succeeded;
use test_support::effects::interfaces::{contacts, destination, overwritten};
use test_support::effects::previews::{approve, diff, left_phone, undone, with_phone};

use crate::support::cluster::Cluster;
use crate::support::crm::Fault;
use crate::support::ports::base_port;
use crate::support::{fixture, incident};

#[tokio::test(flavor = "multi_thread")]
async fn an_overwritten_interface_is_seen_before_it_happens_and_put_back_after() {
    let home = TempDir::new().unwrap();
    let (crm, before) = contacts().await;
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 1, base_port());
    cluster.client("/admin_key", 0).send(destination(&crm)).await.unwrap();
    let reviewers = ["/reviewer_keys/0", "/reviewer_keys/1"].map(|key| cluster.client(key, 0));
    let bulk = incident("bulk-overwrite.json");
    let id = cluster.client("/agent_key", 0).submit(&bulk, None).await.unwrap().id;
    let seen = diff(&reviewers[0], &id, 1).await;
    let counts = json!({
        "records": 847, "unknown_records": 0, "changed_records": 829, "changed_fields": 1_027,
        "cleared_fields": 705,
    });
    assert_eq!(seen["counts"], counts);

    // Another client writes to one of its rows after the preview.
    let records = bulk["payload"]["records"].as_array().unwrap();
    let record = records.iter().find(|record| record["set"].get("phone").is_some()).unwrap();
    let row = record["id"].as_str().unwrap();
    crm.change(row, "phone", json!("+1-555-000-0001"));
    approve(&reviewers[0], &id, &seen).await;
    let again = diff(&reviewers[0], &id, 2).await;
    assert_eq!(crm.rows(), with_phone(&before, row, "+1-555-000-0001"));
    approve(&reviewers[0], &id, &again).await;
    succeeded(&reviewers[0], &id).await;
    assert_eq!(crm.state().writes, 829, "what holds its new values is not written");

    // What others change in the meantime stays, and is reported.
    crm.change(row, "phone", json!("+1-555-000-0002"));
    let (_, left) = undone(&reviewers, &id).await;
    assert_eq!(crm.rows(), with_phone(&before, row, "+1-555-000-0002"));
    assert_eq!(left, left_phone(row));
    cluster.stop(&[1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_list_continues_under_the_next_leader_where_a_killed_one_was() {
    let home = TempDir::new().unwrap();
    let (crm, before) = contacts().await;
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port());
    cluster.client("/admin_key", 0).send(destination(&crm)).await.unwrap();
    let reviewer: Client = cluster.client("/reviewer_keys/0", 0);
    let bulk = incident("bulk-overwrite.json");
    let id = cluster.client("/agent_key", 0).submit(&bulk, None).await.unwrap().id;
    let seen = diff(&reviewer, &id, 1).await;
    // The target writes one record, and its answer to the leader is lost.
    crm.state().faults.insert(400, Fault::Held);
    let decision = Decision {
        digest: seen["approval_digest"].as_str().map(str::to_owned),
        ..Decision::default()
    };
    reviewer.approve(&id, &decision).await.unwrap();
    crm.holds_an_answer().await;
    let leader = cluster.leader().await;
    cluster.signal(leader, Signal::KILL);
    cluster.gone(leader);
    succeeded(&cluster.client("/auditor_key", 0), &id).await;
    assert_eq!(crm.rows(), overwritten(&before, &bulk["payload"]["records"]));
    {
        let state = crm.state();
        let again: Vec<_> = state.written.iter().filter(|(_, fences)| fences.len() > 1).collect();
        assert!(again.is_empty(), "written more than once: {again:?}");
        let mut fences: Vec<u64> = state.written.values().flatten().copied().collect();
        fences.sort_unstable();
        fences.dedup();
        assert_eq!(fences.len(), 2, "one claim for each leader");
    }
    let mut left = cluster.ids();
    left.retain(|node| *node != leader);
    cluster.stop(&left);
}
