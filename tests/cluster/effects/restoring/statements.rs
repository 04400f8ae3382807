//! Undoing SQL statements: who sees the rows, and what survives faults.

use std::path::Path;

use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::effects::images::{CONTACTS, diff, text};
use test_support::effects::restoring::{
    STATEMENT_POLICY, create_tables, ended, finished, roll_back, run_sql, set_policy,
    start_selection, statements,
};

use crate::support::cluster::Cluster;
use crate::support::fixture;
use crate::support::node::{LOOPBACK, Node, refusal};
use crate::support::ports::base_port;
use crate::support::postgres::{Commit, FaultyProxy, Postgres};

const CONTENT: &str = "SELECT md5(string_agg(t::text, ' ' ORDER BY id)) FROM contacts AS t";

#[tokio::test(flavor = "multi_thread")]
async fn an_update_without_where_is_undone_and_its_agent_sees_no_further_rows() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, STATEMENT_POLICY).await;
    let database = create_tables(&node, &server, CONTACTS, &[]).await;
    node.put("destinations", "crm.sql", &statements(server.port)).await;
    let before = text(&database, CONTENT).await;
    let id =
        run_sql(&node.agent, "blank", "UPDATE contacts SET email = NULL, score = score + 1").await;

    let seen = diff(&node.reviewer, &id).await;
    assert_eq!(
        (&seen["counts"]["changed_fields"], &seen["counts"]["cleared_fields"]),
        (&json!(3000), &json!(1500))
    );
    assert_eq!(seen["statement"]["new_values"][0], json!({ "email": null, "score": 2 }));
    assert_eq!(seen["statement"]["reversible"], true);
    assert_eq!(diff(&node.agent, &id).await["statement"]["new_values"], Value::Null);
    assert!(!node.agent.intent(&id).await.unwrap().body.to_string().contains("@mail.example"));
    let own = node.agent.post(&["v1", "intents", &id, "rollback"], &json!({})).await;
    assert!(refusal(own).is("no_rows"));

    let selection = json!({ "run": "blank" });
    let mistyped = json!({ "selection": selection, "except": [{ "record": "9999" }] });
    assert!(
        refusal(node.reviewer.post(&["v1", "undos", "plan"], &mistyped).await)
            .message
            .contains("9999")
    );
    let output = node.qgate(&node.keys[0], &["undo", "--run", "blank", "--except", "7", "--yes"]);
    assert!(output.status.success(), "{output:?}");
    assert!(
        String::from_utf8_lossy(&output.stdout).contains("restored 1499 of 1500"),
        "{output:?}"
    );
    assert_eq!(
        text(&database, "SELECT string_agg(id::text, ' ') FROM contacts WHERE email IS NULL").await,
        "7"
    );
    let totals = node.reviewer.get(&["v1", "totals"]).await.unwrap().body;
    assert_eq!(totals["groups"][0]["undone"], 1, "{totals}");

    let rest = ended(&node.reviewer, &roll_back(&node.reviewer, &id).await).await;
    assert_eq!(rest["rollback_result"], json!({ "records": 1, "restored": 1, "left": [] }));
    assert_eq!(text(&database, CONTENT).await, before);

    let id = run_sql(&node.agent, "erased", "DELETE FROM contacts WHERE id < 5").await;
    node.admin.post(&["v1", "intents", &id, "redact"], &json!({ "reason": "17" })).await.unwrap();
    let erased = node.reviewer.post(&["v1", "intents", &id, "rollback"], &json!({})).await;
    assert!(refusal(erased).is("redacted"));
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_images_of_a_statement_survive_a_leader_that_dies_at_its_commit() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let database = server.admin("postgres").await;
    database.batch_execute(&format!("{CONTACTS}; CREATE ROLE open LOGIN SUPERUSER")).await.unwrap();
    let mut proxy = FaultyProxy::to(server.port).await;
    let gate = Path::new(env!("CARGO_BIN_EXE_qgate"));
    let mut cluster = Cluster::start(gate, home.path(), &fixture(""), 3, base_port());
    let [admin, agent, reviewer] =
        ["/admin_key", "/agent_key", "/reviewer_keys/0"].map(|key| cluster.client(key, 0));
    set_policy(&admin, STATEMENT_POLICY).await;
    let put = client::Request::new(client::Method::Put, &["v1", "destinations", "crm.sql"]);
    admin.send(put.yaml(statements(proxy.port).into_bytes())).await.unwrap();
    let before = text(&database, CONTENT).await;

    proxy.let_next_commit(Commit::AnswerHeld);
    let payload = json!({ "sql": "DELETE FROM contacts WHERE id <= 200" });
    let intent = json!({ "resource": "crm.sql", "payload": payload, "run": "lost" });
    let id = agent.submit(&intent, None).await.unwrap().id;
    proxy.stopped_one().await;
    let leader = cluster.leader().await;
    cluster.signal(leader, Signal::KILL);
    cluster.gone(leader);
    assert_eq!(ended(&agent, &id).await["phase"], "succeeded");
    assert_ne!(text(&database, CONTENT).await, before);

    let undo = start_selection(&reviewer, &json!({ "run": "lost" })).await;
    assert_eq!(finished(&reviewer, &undo).await["counts"], json!({ "restored": 200 }));
    assert_eq!(text(&database, CONTENT).await, before);
    let running: Vec<u64> = cluster.ids().into_iter().filter(|node| *node != leader).collect();
    cluster.stop(&running);
}
