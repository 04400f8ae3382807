//! A leader that is paused while another one is elected and carries out the same intent: when it
//! resumes it writes nothing, and the audit log shows that it reported too late.
//!
//! In the first test the server has aborted the transaction in which the leader was paused. In the
//! second one only the fence can prevent the write. The leader's first statement is sent before the
//! leader is paused, and delayed by a proxy until the newer claim has committed. It reaches the
//! server in an intact session while the process that sent it is still paused: no lease, leadership
//! check or time-out can hold it back. Only its own condition can, which requires that the database
//! has recorded no completion of the intent and no newer claim, and the server's answer shows that
//! it did.

use std::path::Path;

use client::Client;
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::databases::{
    contacts, destination, destination_within, rows, succeeded, trail_with,
};

use crate::effects::databases::{approved, expected, held_up};
use crate::support::cluster::Cluster;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::postgres::{FaultyProxy, Postgres};
use crate::support::{fixture, incident};

async fn another_leads(cluster: &Cluster, stopped: u64) {
    eventually("another leader is elected", || async {
        (cluster.leader().await != stopped).then_some(())
    })
    .await;
}

/// Order and fence of each claim, the oldest first.
fn claims(trail: &[Value]) -> Vec<[Value; 2]> {
    let claims = trail.iter().filter(|row| row["event_type"] == "execution_claimed");
    claims.map(|row| ["executionId", "fence"].map(|name| row["metadata"][name].clone())).collect()
}

/// The late report of the first claim, as the audit log has it.
async fn said_late(auditor: &Client, id: &str) -> Value {
    let kind = "execution_reported_late";
    eventually("the first claim is reported late", || async {
        let trail = trail_with(auditor, id, kind).await;
        let [order, fence] = claims(&trail).swap_remove(0);
        let late = trail.iter().filter(|row| row["event_type"] == kind);
        let mut late = late.map(|row| &row["metadata"]);
        let first = late.find(|late| late["executionId"] == order && late["fence"] == fence);
        first.map(|late| late["said"].clone())
    })
    .await
}

/// Fence and state that the database has recorded for an intent.
async fn noted(database: &tokio_postgres::Client, id: &str) -> [Value; 2] {
    let effects = "SELECT fence, state FROM quorum_gate_effects WHERE intent = $1";
    let effect = database.query_one(effects, &[&id]).await.unwrap();
    [json!(effect.get::<_, i64>(0)), json!(effect.get::<_, String>(1))]
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_that_stood_still_writes_nothing_when_it_continues() {
    let home = TempDir::new().unwrap();
    let server = Postgres::start("", &[]);
    let (database, before) = contacts(&server).await;
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port());
    // The server aborts a transaction that is idle for this long.
    let put = destination_within(server.port, "5s");
    cluster.client("/admin_key", 0).send(put).await.unwrap();
    let records = incident("bulk-overwrite.json")["payload"]["records"].clone();

    let id = held_up(&cluster, &server, &database).await;
    let paused = cluster.leader().await;
    cluster.signal(paused, Signal::STOP);
    // Its transaction locks the row now, and is idle.
    database.batch_execute("ROLLBACK").await.unwrap();
    another_leads(&cluster, paused).await;
    let auditor = cluster.client("/auditor_key", 0);
    let trail = succeeded(&auditor, &id).await;
    cluster.signal(paused, Signal::CONT);
    cluster.ready(paused).await;
    said_late(&auditor, &id).await;
    cluster.equal().await;

    assert_eq!(rows(&database).await, expected(&before, &records, 1), "written once");
    let claims = claims(&trail);
    assert!(claims.len() > 1 && trail.iter().any(|row| row["event_type"] == "execution_in_doubt"));
    let newest = claims.last().unwrap()[1].clone();
    assert_eq!(noted(&database, &id).await, [newest, json!("done")], "{claims:?}");
    let all = cluster.ids();
    cluster.stop(&all);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_statement_that_comes_after_a_newer_claim_is_kept_out_by_its_fence() {
    let home = TempDir::new().unwrap();
    let server = Postgres::start("", &[]);
    let (database, _) = contacts(&server).await;
    let way = FaultyProxy::to(server.port).await;
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port());
    cluster.client("/admin_key", 0).send(destination(way.port)).await.unwrap();
    let auditor = cluster.client("/auditor_key", 0);
    // The newer claim writes the records; or it finds them changed, and rules out earlier claims.
    #[rustfmt::skip]
    let cases = [
        // Others meanwhile,                      the newer claim,       its note,    the older one
        ("",                                      "execution_succeeded", "done",      "succeeded"),
        ("UPDATE contacts SET phone = 'another'", "execution_failed",    "abandoned", "failed"),
    ];
    for (others, ended, state, said) in cases {
        // Every transaction begins by recording its intent.
        let mut first = way.keep_back("quorum_gate_effects");
        let id = approved(&cluster).await;
        first.has_left().await;
        database.batch_execute(others).await.unwrap();
        let paused = cluster.leader().await;
        cluster.signal(paused, Signal::STOP);
        another_leads(&cluster, paused).await;
        let trail = trail_with(&auditor, &id, ended).await;
        let written = rows(&database).await;

        let answer = first.arrives().await;
        assert!(answer.contains("INSERT 0 0"), "{ended}: it changed a row: {answer:?}");
        cluster.signal(paused, Signal::CONT);
        cluster.ready(paused).await;
        // It has learnt how the newer claim ended.
        assert_eq!(said_late(&auditor, &id).await, said, "{ended}");
        let newest = claims(&trail).last().unwrap()[1].clone();
        assert_eq!(noted(&database, &id).await, [newest, json!(state)], "{ended}");
        assert_eq!(rows(&database).await, written, "{ended}");
    }
    let all = cluster.ids();
    cluster.stop(&all);
}
