//! The rules on cleared and changed values, for SQL statements against a real PostgreSQL.

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::effects::previews::{approve, diff};
use crate::support::node::{LOOPBACK, Node, eventually};
use crate::support::postgres::Postgres;

const GATES: &str = "
gates:
  - { name: any, resource: any.sql, policies: [require_approval_if_clears] }
  - { name: fax, resource: fax.sql, policies: [require_approval_if_clears: { fields: [fax] }] }
  - name: few
    resource: few.sql
    policies: [require_approval_if_clears: { over: 2, fields: [email, profile.phone] }]
  - name: except
    resource: except.sql
    policies: [require_approval_if_clears: { except: [note] }]
  - name: numbers
    resource: numbers.sql
    policies: [require_approval_if_changes_over: { percent: 10 }]
  - name: price
    resource: price.sql
    policies: [require_approval_if_changes_over: { percent: 10, fields: [price, quoted] }]
";

const TABLES: &str = r#"
    DROP TABLE IF EXISTS contacts, fixes;
    CREATE TABLE contacts (
        id int PRIMARY KEY, email text, note text DEFAULT 'new', price numeric(8,2) DEFAULT 100,
        quoted text DEFAULT '100', currency text DEFAULT 'EUR', stock int DEFAULT 0,
        seen timestamptz DEFAULT '2020-01-01', token uuid DEFAULT gen_random_uuid(), fax text,
        tags text[] DEFAULT '{a}', profile jsonb DEFAULT '{"phone": "5", "age": 30}',
        orders jsonb DEFAULT '[{"qty": 1}]', deposit money DEFAULT 100);
    INSERT INTO contacts SELECT n, n || '@mail.example' FROM generate_series(1, 5) AS n;
    CREATE TABLE fixes AS SELECT id, 'new-' || email AS email FROM contacts WHERE id <= 2;
    GRANT ALL ON contacts, fixes TO open;
"#;

const FROM_FIXES: &str =
    "UPDATE contacts c SET email = (SELECT email FROM fixes f WHERE f.id = c.id)";

struct Scene {
    node: Node,
    database: tokio_postgres::Client,
    _server: Postgres,
    _home: TempDir,
}

impl Scene {
    async fn new() -> Self {
        let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
        let database = server.admin("postgres").await;
        let role = "CREATE ROLE open LOGIN; GRANT ALL ON SCHEMA public TO open;";
        database.batch_execute(&format!("{role}{TABLES}")).await.unwrap();
        let node = Node::start(home.path(), LOOPBACK).await;
        let policies = json!({ "policies": { "gates": GATES } });
        node.admin.put(&["v1", "policies"], &policies).await.unwrap();
        let destination = format!(
            "kind: postgres\nconnect: {{host: 127.0.0.1, port: {}, database: postgres, \
             user: open, tls: off}}\nstatements: [insert, update, delete]\n\
             effects: public.effects\n",
            server.port
        );
        node.put("destinations", "*.sql", &destination).await;
        Self { node, database, _server: server, _home: home }
    }

    async fn submit(&self, gate: &str, sql: &str) -> String {
        self.node.submit(&format!("{gate}.sql"), json!({ "sql": sql })).await
    }

    /// The intent, once it has ended or waits for people.
    async fn settled(&self, id: &str) -> Value {
        eventually("the intent is settled", || async {
            let intent = self.node.agent.intent(id).await.unwrap().body;
            let is_running = intent["phase"] == "allowed" || intent["phase"] == "claimed";
            (!is_running && intent["preview"]["state"] != "pending").then_some(intent)
        })
        .await
    }

    async fn blank_addresses(&self) -> i64 {
        let count = "SELECT count(*) FROM contacts WHERE email IS NULL";
        self.database.query_one(count, &[]).await.unwrap().get(0)
    }

    fn submit_with_exit_code(&self, words: &[&str]) -> (Option<i32>, String) {
        let words = [&["intent", "submit", "--exit-decision"], words].concat();
        let output = self.node.qgate(&self.node.keys[1], &words);
        (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
    }
}

#[tokio::test(flavor = "multi_thread")]
#[rustfmt::skip]
async fn the_rules_judge_the_values_that_the_preview_computes() {
    const ALLOWED: &str = "";
    const UNKNOWN: &str = "the preview cannot compare the old and new values of";
    const FIVE: &str = "5 values would be cleared (observed)";
    const OVER: &str = "would change by more than 10 % (observed)";
    let upsert = "INSERT INTO contacts VALUES (1, 'a') ON CONFLICT (id) DO UPDATE SET";
    let from_clause = |value| {
        format!("WITH contacts AS (SELECT {value}) UPDATE contacts SET email = (TABLE contacts)")
    };
    let cases = [
        // gate, statement or what follows `UPDATE contacts c SET`, reason
        ("any",     FROM_FIXES,                                          "3 values"),
        ("any",     "email = CASE id WHEN 1 THEN 'a' END",               "4 values"),
        ("any",     "email = substring(email FROM '<(.*)>')",            FIVE),
        ("any",     "email = ' ' || chr(9) || chr(160)",                 FIVE),
        ("any",     "email = CASE WHEN seen > now() THEN email END",     FIVE),
        ("any",     "profile = profile - 'phone'",                       FIVE),
        ("any",     "email = f.email FROM fixes f WHERE f.id = c.id",    UNKNOWN),
        ("any",     "email = DEFAULT",                                   UNKNOWN),
        ("any",     "(email, note) = (SELECT NULL, 'a')",                UNKNOWN),
        ("any",     "email = CASE WHEN random() < 2 THEN 'a' END",       UNKNOWN),
        ("any",     "orders = '[{\"qty\": null}]'",                      UNKNOWN),
        ("any",     &format!("{upsert} email = excluded.email"),         UNKNOWN),
        ("any",     "email = upper(email), seen = now()",                ALLOWED),
        ("any",     "seen = clock_timestamp(), token = gen_random_uuid()", ALLOWED),
        ("any",     "orders = orders || '[{\"qty\": 2}]'",               ALLOWED),
        ("any",     "fax = NULL, tags = '{}'",                           ALLOWED),
        ("any",     "profile = profile || '{\"fax\": \"6\"}'",           ALLOWED),
        ("any",     "email = DEFAULT WHERE id = 9",                      ALLOWED),
        ("any",     "INSERT INTO contacts (id, email) VALUES (9, NULL)", ALLOWED),
        ("any",     &from_clause("nullif(2, 2)"),                        FIVE),
        ("any",     &from_clause("2"),                                   ALLOWED),
        ("any",     &from_clause("CASE WHEN random() < 2 THEN 2 END"),   UNKNOWN),
        ("any",     "DELETE FROM fixes WHERE id = 1",                    "2 values"),
        ("any",     "DELETE FROM contacts WHERE id = 9",                 ALLOWED),
        ("fax",     "DELETE FROM fixes WHERE id = 1",                    ALLOWED),
        ("fax",     "DELETE FROM contacts WHERE id = 1",                 "would be cleared"),
        ("few",     "DELETE FROM contacts WHERE id <= 3",                "would be cleared"),
        ("few",     "DELETE FROM fixes USING contacts c WHERE c.id = 1", ALLOWED),
        ("price",   "DELETE FROM contacts WHERE id = 1",                 OVER),
        ("price",   "DELETE FROM fixes WHERE id = 1",                    ALLOWED),
        ("few",     "email = NULL WHERE id <= 2",                        ALLOWED),
        ("few",     "email = NULL WHERE id <= 3",                        "3 values"),
        ("few",     "profile = NULL",                                    FIVE),
        ("few",     "profile = profile - 'age', note = DEFAULT",         ALLOWED),
        ("few",     &format!("{upsert} note = excluded.note"),           ALLOWED),
        ("few",     "orders = '[]'",                                     ALLOWED),
        ("few",     "profile = DEFAULT",                                 UNKNOWN),
        ("price",   "orders['0'] = 'null'",                              UNKNOWN),
        ("numbers", "deposit = deposit / 100",                           OVER),
        ("numbers", "deposit = deposit * 1.05",                          ALLOWED),
        ("except",  "note = NULL",                                       ALLOWED),
        ("except",  "note = NULL, tags = '{}'",                          FIVE),
        ("numbers", "price = price * 1.1, email = id || '@b.example'",   ALLOWED),
        ("numbers", "price = price - 10, quoted = '1', seen = now()",    ALLOWED),
        ("numbers", "price = price + 10.01 WHERE id = 5",                OVER),
        ("numbers", "price = NULL",                                      OVER),
        ("numbers", "stock = 1",                                         OVER),
        ("numbers", "profile = jsonb_set(profile, '{age}', '300')",      "`profile.age` would"),
        ("numbers", "price = price * random()",                          UNKNOWN),
        ("numbers", "currency = 'JPY'",                                  "replaces a currency"),
        ("price",   "stock = 1, quoted = '105', note = DEFAULT",         ALLOWED),
        ("price",   "quoted = quoted || '0'",                            OVER),
        ("price",   "quoted = '5k'",                                     OVER),
    ];
    let mut scene = Scene::new().await;
    for (gate, sql, expected) in cases {
        scene.database.batch_execute(TABLES).await.unwrap();
        let verbs = ["INSERT", "UPDATE", "DELETE", "WITH"];
        let is_whole = verbs.iter().any(|verb| sql.starts_with(verb));
        let sql = if is_whole { sql.to_owned() } else { format!("UPDATE contacts c SET {sql}") };
        let intent = scene.settled(&scene.submit(gate, &sql).await).await;
        let reason = intent["block_reason"].as_str().unwrap_or_default();
        let phase = if expected == ALLOWED { "succeeded" } else { "held" };
        assert!(intent["phase"] == phase && reason.contains(expected), "{sql}: {reason}");
        if expected == UNKNOWN {
            assert_eq!(intent["preview"]["counts"]["incomplete"], true, "{sql}");
        }
    }
    scene.node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_allowed_statement_is_held_if_it_would_clear_values_by_the_time_it_runs() {
    let mut scene = Scene::new().await;
    let (node, reviewer) = (&scene.node, &scene.node.keys[0]);
    let freeze = ["--output", "json", "freeze", "resource", "any.sql", "--reason", "a release"];
    let freeze: Value = serde_json::from_slice(&node.qgate(reviewer, &freeze).stdout).unwrap();
    let copy = scene.submit("any", &format!("{FROM_FIXES} WHERE id <= 2")).await;
    let count = scene.submit("any", "UPDATE contacts SET stock = stock + 1 WHERE id = 5").await;
    for id in [&copy, &count] {
        node.in_phase(id, "allowed").await;
    }

    let meanwhile = "DELETE FROM fixes; UPDATE contacts SET stock = 7";
    scene.database.batch_execute(meanwhile).await.unwrap();
    node.qgate(reviewer, &["unfreeze", freeze["id"].as_str().unwrap()]);

    // Other values that no rule objects to do not stop a statement.
    let counted = scene.settled(&count).await;
    assert_eq!((&counted["phase"], &counted["revision"]), (&json!("succeeded"), &json!(1)));
    let held = scene.settled(&copy).await;
    assert_eq!((&held["phase"], scene.blank_addresses().await), (&json!("held"), 0));
    let seen = diff(&node.reviewer, &copy, 2).await;
    assert_eq!(seen["counts"]["cleared_fields"], 2);
    approve(&node.reviewer, &copy, &seen).await;
    node.in_phase(&copy, "succeeded").await;
    assert_eq!(scene.blank_addresses().await, 2);
    scene.node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_standing_approval_does_not_cover_unknown_values() {
    let mut scene = Scene::new().await;
    let update = |value| format!("UPDATE contacts SET price = {value} WHERE id = 1");
    let sample = scene.submit("price", &update("price * 2")).await;
    let held = scene.settled(&sample).await;
    let digest = held["approval_digest"].as_str().unwrap();
    let words = ["standing", "create", &sample, "--digest", digest, "--for", "1h"];
    let words = [&words[..], &["--max-intents", "5"]].concat();
    let created = scene.node.qgate(&scene.node.keys[0], &words);
    assert!(created.status.success(), "{created:?}");
    for (value, phase) in [("price * 3", "succeeded"), ("DEFAULT", "held")] {
        let intent = scene.settled(&scene.submit("price", &update(value)).await).await;
        assert_eq!(intent["phase"], phase, "{value}");
    }
    scene.node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unknown_count_is_not_shown_as_zero() {
    let mut scene = Scene::new().await;
    let id = scene.submit("any", "UPDATE contacts SET email = DEFAULT").await;
    assert_eq!(scene.settled(&id).await["runs_on_approval"], true);
    let commands: [(&[&str], &str); 3] = [
        (&["intent", "show", &id], "5 records, the number of cleared values is unknown"),
        (&["intent", "diff", &id], "5 rows, the number of cleared values is unknown"),
        (&["queue", "list"], "unknown"),
    ];
    for (words, expected) in commands {
        let output = scene.node.qgate(&scene.node.keys[0], words);
        assert!(String::from_utf8_lossy(&output.stdout).contains(expected), "{output:?}");
    }
    scene.node.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_exit_code_is_the_decision_after_the_preview() {
    let mut scene = Scene::new().await;
    let batch = scene.node.home.join("batch.ndjson");
    for (sql, code, shown) in [
        ("UPDATE contacts SET stock = stock + 1", 0, "int_"),
        (FROM_FIXES, 10, "3 values would be cleared"),
        ("UPDATE nothing SET a = 1", 11, "blocked"),
    ] {
        let payload = json!({ "sql": sql });
        let line = json!({ "resource": "any.sql", "payload": payload });
        std::fs::write(&batch, line.to_string()).unwrap();
        let single = ["--resource", "any.sql", "--payload", &payload.to_string()];
        for words in [single, ["--batch", batch.to_str().unwrap(), "--idempotency-key", "job"]] {
            let (exit, printed) = scene.submit_with_exit_code(&words);
            assert_eq!((exit, printed.contains("held")), (Some(code), code == 10), "{printed}");
            assert!(printed.contains(shown), "{printed}");
        }
        let plain = [&["intent", "submit"], &single[..]].concat();
        let exit = scene.node.qgate(&scene.node.keys[1], &plain).status.code();
        assert_eq!(exit, Some(if code == 10 { 0 } else { code }), "without --exit-decision: {sql}");
    }
    scene.node.stop();
}
