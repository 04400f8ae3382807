//! Undoing SQL statements: what a preview promises, who sees the rows, and what survives faults.

use std::path::Path;

use rustix::process::Signal;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{STATEMENT_POLICY, create_tables, ended, finished, plan_selection, roll_back, run_sql};
use super::{set_policy, statements, undo_run};
use crate::support::cluster::Cluster;
use crate::support::fixture;
use crate::support::node::{LOOPBACK, Node, eventually, refusal};
use crate::support::ports::base_port;
use crate::support::postgres::{Commit, FaultyProxy, Postgres};

const CONTACTS: &str = "
    CREATE TABLE contacts (id int PRIMARY KEY, email text, score int);
    INSERT INTO contacts SELECT n, n || '@mail.example', n FROM generate_series(1, 1500) AS n";

const CONTENT: &str = "SELECT md5(string_agg(t::text, ' ' ORDER BY id)) FROM contacts AS t";

async fn text(database: &tokio_postgres::Client, query: &str) -> String {
    database.query_one(query, &[]).await.unwrap().get(0)
}

async fn diff(client: &client::Client, id: &str) -> Value {
    client.get(&["v1", "intents", id, "diff"]).await.unwrap().body
}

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

const OBSTACLES: &str = "
    CREATE TABLE plain (id int PRIMARY KEY, n int, doc json);
    CREATE TABLE keyless (n int);
    CREATE TABLE secured (id int PRIMARY KEY, n int);
    ALTER TABLE secured ENABLE ROW LEVEL SECURITY;
    CREATE POLICY everybody ON secured USING (true);
    CREATE VIEW shown AS SELECT * FROM plain;
    INSERT INTO plain VALUES (1, 1), (2, 1);
    INSERT INTO keyless VALUES (1), (1);
    INSERT INTO secured VALUES (1, 1), (2, 1)";

#[tokio::test(flavor = "multi_thread")]
async fn a_statement_without_images_still_runs_and_rules_can_hold_it() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, STATEMENT_POLICY).await;
    let database = create_tables(&node, &server, OBSTACLES, &[]).await;
    node.put("destinations", "crm.sql", &statements(server.port)).await;
    for (setup, sql, why) in [
        ("", "UPDATE keyless SET n = 2", "no primary key"),
        ("", "UPDATE secured SET n = 2", "row security"),
        ("", "UPDATE shown SET n = 2", "is a view"),
        ("", "UPDATE plain SET id = id + 10", "changes a primary key"),
        // No preview can foresee this one: `jsonb` has no NUL character.
        ("", r#"UPDATE plain SET doc = '"\u0000"'"#, "could not be read"),
        (
            "REVOKE SELECT ON plain FROM open; GRANT SELECT (id) ON plain TO open",
            "DELETE FROM plain",
            "may not read `n`",
        ),
    ] {
        database.batch_execute(setup).await.unwrap();
        let id = run_sql(&node.agent, why, sql).await;
        let seen = &diff(&node.reviewer, &id).await["statement"];
        assert!(seen["irreversible_reason"].as_str().unwrap().contains(why), "{sql}: {seen}");
        let plan = plan_selection(&node.reviewer, &json!({ "run": why })).await;
        assert_eq!(plan["counts"], json!({ "irreversible": 2 }), "{sql}: {plan}");
    }

    let careful = STATEMENT_POLICY.replace("policies: [", "policies: [block_when: '!reversible', ");
    set_policy(&node.admin, &careful).await;
    database.batch_execute("ALTER TABLE secured DISABLE ROW LEVEL SECURITY").await.unwrap();
    run_sql(&node.agent, "allowed", "DELETE FROM secured WHERE id = 1").await;
    database.batch_execute("REVOKE INSERT ON secured FROM open").await.unwrap();
    for sql in ["DELETE FROM secured", "DELETE FROM keyless"] {
        let id = node.submit("crm.sql", json!({ "sql": sql })).await;
        let reasons = eventually("the rule objects", || async {
            let intent = node.reviewer.intent(&id).await.ok()?.body;
            Some(intent["reasons"].to_string()).filter(|text| text.contains("block_when"))
        });
        reasons.await;
    }
    assert_eq!(text(&database, "SELECT count(*)::text FROM secured").await, "1");
    node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_image_of_a_row_is_the_version_that_the_statement_replaced() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    set_policy(&node.admin, STATEMENT_POLICY).await;
    let database = create_tables(&node, &server, CONTACTS, &[]).await;
    node.put("destinations", "crm.sql", &format!("{}lock_timeout: 25s", statements(server.port)))
        .await;
    let person = server.admin("postgres").await;
    for (score, sql) in [
        ("11", "UPDATE contacts SET score = 0 WHERE id < 3"),
        ("12", "DELETE FROM contacts WHERE id < 3"),
        ("13", "INSERT INTO contacts (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET score = 0"),
    ] {
        let edit = format!("BEGIN; UPDATE contacts SET score = {score} WHERE id = 1");
        person.batch_execute(&edit).await.unwrap();
        let commits = async {
            eventually("the statement waits for the person", || async {
                let waiting = "SELECT count(*)::text FROM pg_locks WHERE NOT granted";
                (text(&database, waiting).await != "0").then_some(())
            })
            .await;
            person.batch_execute("COMMIT").await.unwrap();
        };
        tokio::join!(run_sql(&node.agent, score, sql), commits);
        assert_eq!(undo_run(&node.reviewer, score).await["complete"], true, "{sql}");
        assert_eq!(text(&database, "SELECT score::text FROM contacts WHERE id = 1").await, score);
    }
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

    let undo = super::start_selection(&reviewer, &json!({ "run": "lost" })).await;
    assert_eq!(finished(&reviewer, &undo).await["counts"], json!({ "restored": 200 }));
    assert_eq!(text(&database, CONTENT).await, before);
    let running: Vec<u64> = cluster.ids().into_iter().filter(|node| *node != leader).collect();
    cluster.stop(&running);
}
