//! A table of a real PostgreSQL that three nodes write to: the records of an incident, exactly
//! once, though the leader is killed before and after its server commits.

use std::path::Path;

use client::{Client, Decision, Method, Request};
use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::cluster::Cluster;
use crate::support::node::eventually;
use crate::support::ports::base_port;
use crate::support::postgres::{Commit, FaultyProxy, Postgres};
use crate::support::{fixture, incident};

/// The table of the incident; it counts how often each row was written.
const TABLE: &str = "
    CREATE TABLE contacts (
        id text PRIMARY KEY, account_name text, contact_name text, phone text, email text,
        lead_score int, industry text, writes int NOT NULL DEFAULT 0);
    CREATE FUNCTION count_up() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        new.writes := old.writes + 1; RETURN new; END $$;
    CREATE TRIGGER count_up BEFORE UPDATE ON contacts FOR EACH ROW EXECUTE FUNCTION count_up();
    CREATE ROLE open LOGIN;
    GRANT USAGE, CREATE ON SCHEMA public TO open;
    GRANT SELECT, UPDATE ON contacts TO open;
";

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

/// Creates the table of the incident, with its rows as they were before.
pub(crate) async fn contacts(server: &Postgres) -> (tokio_postgres::Client, Value) {
    let database = server.admin("postgres").await;
    database.batch_execute(TABLE).await.unwrap();
    let before = incident("crm-before.json");
    let fill = "INSERT INTO contacts SELECT n.* FROM jsonb_array_elements($1::text::jsonb) AS r, \
                jsonb_populate_record(null::contacts, r || '{\"writes\": 0}') AS n";
    database.execute(fill, &[&before["rows"].to_string()]).await.unwrap();
    (database, before)
}

/// The request that makes it a destination, through this port.
pub(crate) fn destination(port: u16) -> Request {
    destination_within(port, "2m")
}

/// The same with the server's time-out for a statement and for an idle transaction.
pub(crate) fn destination_within(port: u16, statement_timeout: &str) -> Request {
    let document = format!(
        "kind: postgres\nconnect: {{host: 127.0.0.1, port: {port}, database: postgres, user: open, \
         tls: off}}\ntable: public.contacts\nkey: id\nlock_timeout: 2m\n\
         statement_timeout: {statement_timeout}\n",
    );
    let put = Request::new(Method::Put, &["v1", "destinations", "crm.contacts"]);
    put.yaml(document.into_bytes())
}

pub(crate) async fn rows(database: &tokio_postgres::Client) -> Vec<Value> {
    let statement = "SELECT to_jsonb(c)::text FROM contacts AS c ORDER BY id";
    let rows = database.query(statement, &[]).await.unwrap();
    rows.iter().map(|row| serde_json::from_str(row.get(0)).unwrap()).collect()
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

/// The trail of an intent once it has succeeded.
pub(crate) async fn succeeded(auditor: &Client, id: &str) -> Vec<Value> {
    trail_with(auditor, id, "execution_succeeded").await
}

/// The trail of an intent once it contains an event of this kind.
pub(crate) async fn trail_with(auditor: &Client, id: &str, kind: &str) -> Vec<Value> {
    eventually(&format!("{kind} of {id}"), || async {
        let trail = auditor.get(&["v1", "intents", id, "audit"]).await.ok()?;
        let events = trail.body["events"].as_array()?.clone();
        events.iter().any(|row| row["event_type"] == kind).then_some(events)
    })
    .await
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
