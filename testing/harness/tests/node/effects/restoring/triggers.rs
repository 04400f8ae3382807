//! Statements whose undo a trigger may obstruct.

use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::{LOOPBACK, eventually};
use test_support::effects::restoring::{
    STATEMENT_POLICY, create_tables, rows, run_sql, set_policy, statements, undo_run,
};
use test_support::postgres::Postgres;

const SHARED: &str = "
    ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO public;
    CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN RETURN CASE tg_op WHEN 'DELETE' THEN old ELSE new END; END $$;
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS
        $$ BEGIN INSERT INTO notes VALUES (new.id, new.code); RETURN NULL; END $$";

const TABLES: &str = "
    DROP TABLE IF EXISTS t, notes CASCADE;
    CREATE TABLE t (id int PRIMARY KEY, code int, UNIQUE (id, code)) PARTITION BY RANGE (id);
    CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (10);
    CREATE TABLE high PARTITION OF t DEFAULT;
    CREATE TABLE notes (id int, code int);
    INSERT INTO t VALUES (1, 1)";

const INSERT: &str = "INSERT INTO t VALUES (2, 2)";
const UPSERT: &str = "INSERT INTO t VALUES (1, 2), (2, 2) ON CONFLICT (id) DO UPDATE SET code = 2";
const UPDATE: &str = "UPDATE t SET code = 2";
const DELETE: &str = "DELETE FROM t";

fn before(event: &str, table: &str, each: &str) -> String {
    format!("CREATE TRIGGER x BEFORE {event} ON {table} FOR EACH {each} EXECUTE FUNCTION pass()")
}

/// A trigger adds a note for each row, with a foreign key of these columns.
fn noting(columns: &str) -> String {
    let trigger =
        "CREATE TRIGGER x AFTER INSERT OR UPDATE ON t FOR EACH ROW EXECUTE FUNCTION note()";
    match columns {
        "" => trigger.into(),
        _ => format!(
            "{trigger}; ALTER TABLE notes ADD FOREIGN KEY ({columns}) REFERENCES t ({columns})"
        ),
    }
}

#[tokio::test]
#[rustfmt::skip]
async fn a_statement_is_not_reversible_if_a_trigger_may_obstruct_its_undo() {
    let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
    let mut node = Node::start(home.path(), LOOPBACK).await;
    let holds = "policies: [require_approval_when: '!reversible', ";
    set_policy(&node.admin, &STATEMENT_POLICY.replace("policies: [", holds)).await;
    let database = create_tables(&node, &server, SHARED, &[]).await;
    node.put("destinations", "crm.sql", &statements(server.port)).await;
    let trigger = before("INSERT", "low", "ROW");
    let altered = |how: &str| format!("{trigger}; ALTER TABLE low {how} x");
    let cases = [
        (before("INSERT", "t", "ROW"),         DELETE,            Some("BEFORE INSERT")),
        (before("INSERT", "t", "ROW"),         "DELETE FROM low", Some("BEFORE INSERT")),
        (before("INSERT", "low", "ROW"),       DELETE,            Some("BEFORE INSERT")),
        (before("INSERT", "high", "ROW"),      "DELETE FROM low", None),
        (before("INSERT", "t", "STATEMENT"),   DELETE,            Some("BEFORE INSERT")),
        (before("INSERT", "low", "STATEMENT"), DELETE,            None),
        (altered("DISABLE TRIGGER"),           DELETE,            None),
        (altered("ENABLE REPLICA TRIGGER"),    DELETE,            None),
        (altered("ENABLE ALWAYS TRIGGER"),     DELETE,            Some("BEFORE INSERT")),
        (before("INSERT", "t", "ROW"),         INSERT,            None),
        (before("DELETE", "t", "ROW"),         INSERT,            Some("BEFORE DELETE")),
        (before("DELETE", "t", "ROW"),         UPSERT,            Some("BEFORE DELETE")),
        (before("DELETE", "t", "ROW"),         DELETE,            None),
        (before("INSERT OR DELETE", "t", "ROW"), UPDATE,          None),
        (noting(""),                           INSERT,            None),
        (noting("id"),                         INSERT,            Some("public.notes")),
        (noting("id"),                         UPSERT,            Some("public.notes")),
        (noting("id"),         "INSERT INTO low VALUES (2, 2)",   Some("public.notes")),
        (noting("id"),                         UPDATE,            None),
        (noting("id, code"),                   UPDATE,            Some("public.notes")),
    ];
    for (setup, sql, expected) in cases {
        database.batch_execute(&format!("{TABLES}; {setup}")).await.unwrap();
        let id = node.submit("crm.sql", json!({ "sql": sql })).await;
        let is_held = eventually("the statement runs or is held", || async {
            let intent = node.reviewer.intent(&id).await.ok()?.body;
            let is_held = intent["reasons"].to_string().contains("require_approval_when");
            (is_held || intent["phase"] == "succeeded").then_some(is_held)
        });
        assert_eq!(is_held.await, expected.is_some(), "{setup}; {sql}");
        let reason = reason(&node, &id).await.to_string();
        assert!(reason.contains(expected.unwrap_or("null")), "{setup}; {sql}: {reason}");
    }

    set_policy(&node.admin, STATEMENT_POLICY).await;
    database.batch_execute(&format!("{TABLES}; {}", before("INSERT", "t", "ROW"))).await.unwrap();
    let id = run_sql(&node.agent, "tried", "DELETE FROM t WHERE id = 1").await;
    assert!(reason(&node, &id).await.is_string());
    assert_eq!(undo_run(&node.reviewer, "tried").await["complete"], true);
    assert_eq!(rows(&database, "t").await, [json!({ "id": 1, "code": 1 })]);
    node.stop().await;
}

async fn reason(node: &Node, id: &str) -> Value {
    let mut diff = node.reviewer.get(&["v1", "intents", id, "diff"]).await.unwrap().body;
    diff["statement"]["irreversible_reason"].take()
}
