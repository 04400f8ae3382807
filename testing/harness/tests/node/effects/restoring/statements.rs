//! Undoing SQL statements: what a preview promises, and which version of a row is its image.

use harness::Node;
use serde_json::json;
use tempfile::TempDir;
use test_support::api::{LOOPBACK, eventually};
use test_support::effects::images::{CONTACTS, diff, text};
use test_support::effects::restoring::{
    STATEMENT_POLICY, create_tables, plan_selection, run_sql, set_policy, statements, undo_run,
};
use test_support::postgres::Postgres;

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

#[tokio::test]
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
    node.stop().await;
}

#[tokio::test]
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
    node.stop().await;
}
