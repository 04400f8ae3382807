//! A table of a real PostgreSQL that three nodes write to: the records of an incident, exactly
//! once, though the leader is killed before and after its server commits.

use std::path::Path;

use client::Decision;
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::databases::{contacts, destination, rows, succeeded};

use crate::support::cluster::Cluster;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::postgres::{Commit, FaultyProxy, Postgres};
use crate::support::{fixture, incident};

/// The expected rows: those from before, with what the records set, and this number of writes.
pub(crate) fn expected(before: &Value, records: &Value, writes: u32) -> Vec<Value> {
    let mut rows = before["rows"].as_array().unwrap().clone();
    for record in records.as_array().unwrap() {
        let row = rows.iter_mut().find(|row| row["id"] == record["id"]).unwrap();
        for (field, value) in record["set"].as_object().unwrap() {
            row[field] = value.clone();
        }
        row["writes"] = json!(writes);
    }
    rows
}

/// Submits the overwriting of the incident, and approves it as its gate demands.
pub(crate) async fn approved(cluster: &Cluster) -> String {
    let bulk = incident("bulk-overwrite.json");
    let submitted = cluster.client("/agent_key", 0).submit(&bulk, None).await.unwrap();
    let reviewer = cluster.client("/reviewer_keys/0", 0);
    // Possible once there is a preview.
    eventually("it is approved", || async {
        reviewer.approve(&submitted.id, &Decision::default()).await.ok()
    })
    .await;
    submitted.id
}

/// The same while another session locks one of its rows, until a node waits for the lock in the
/// middle of its transaction. `ROLLBACK` releases the row.
pub(crate) async fn held_up(
    cluster: &Cluster,
    server: &Postgres,
    database: &tokio_postgres::Client,
) -> String {
    database.batch_execute("BEGIN; SELECT FROM contacts LIMIT 1 FOR UPDATE").await.unwrap();
    let id = approved(cluster).await;
    let other = server.admin("postgres").await;
    eventually("a node waits for the lock", || async {
        let waits =
            "SELECT FROM pg_stat_activity WHERE usename = 'open' AND wait_event_type = 'Lock'";
        (!other.query(waits, &[]).await.unwrap().is_empty()).then_some(())
    })
    .await;
    id
}

async fn kill_leader(cluster: &mut Cluster) -> u64 {
    let leader = cluster.leader().await;
    cluster.signal(leader, Signal::KILL);
    cluster.gone(leader);
    leader
}

#[tokio::test(flavor = "multi_thread")]
async fn records_are_written_once_though_leaders_are_killed_in_the_middle() {
    let home = TempDir::new().unwrap();
    let server = Postgres::start("", &[]);
    let (database, before) = contacts(&server).await;
    let mut way = FaultyProxy::to(server.port).await;
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port());
    cluster.client("/admin_key", 0).send(destination(way.port)).await.unwrap();
    let auditor = cluster.client("/auditor_key", 0);
    let records = incident("bulk-overwrite.json")["payload"]["records"].clone();

    // A row is locked, so the leader is killed in the middle of its transaction.
    let id = held_up(&cluster, &server, &database).await;
    let killed = kill_leader(&mut cluster).await;
    database.batch_execute("ROLLBACK").await.unwrap();
    let trail = succeeded(&auditor, &id).await;
    assert_eq!(rows(&database).await, expected(&before, &records, 1));
    assert!(trail.iter().any(|row| row["event_type"] == "execution_in_doubt"), "{trail:?}");
    cluster.start_again(killed);
    cluster.ready(killed).await;

    // The server commits, and its answer to the leader is lost.
    way.let_next_commit(Commit::AnswerHeld);
    let id = approved(&cluster).await;
    way.stopped_one().await;
    assert_eq!(rows(&database).await, expected(&before, &records, 2));
    let killed = kill_leader(&mut cluster).await;
    let trail = succeeded(&auditor, &id).await;
    let result = &trail.last().unwrap()["metadata"]["result"];
    assert_eq!(*result, json!({ "records": 847, "written_before": true }), "{trail:?}");
    assert_eq!(rows(&database).await, expected(&before, &records, 2));
    let mut left = cluster.ids();
    left.retain(|node| *node != killed);
    cluster.stop(&left);
}
