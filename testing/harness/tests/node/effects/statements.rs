//! Inserts, deletes and SQL statements from submit to rollback, against a real PostgreSQL.

use client::{Client, Decision};
use harness::Node;
use serde_json::{Value, json};
use tempfile::TempDir;
use test_support::api::{LOOPBACK, eventually};
use test_support::effects::databases::succeeded;
use test_support::effects::previews::{approve, diff, undone};
use test_support::effects::restoring::set_policy;
use test_support::postgres::Postgres;

const GATES: &str = "
gates:
  - name: reviewed
    resource: reviewed.*
    policies:
      - require_approval: always
  - name: limited
    resource: limited.sql
    policies:
      - require_approval_over: 10
  - name: declared
    resource: declared.sql
    one_record: true
    policies:
      - require_approval_over: 10
";

/// Tickets 1 to 10 belong to `ann`, 11 to 20 to `bob`, and each of the latter has 49 comments.
const TABLES: &str = "
    CREATE TABLE tickets (
        id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, owner text, price numeric(8,2),
        opened timestamptz DEFAULT now(), twice numeric GENERATED ALWAYS AS (price * 2) STORED);
    INSERT INTO tickets (owner, price)
        SELECT CASE WHEN n <= 10 THEN 'ann' WHEN n <= 20 THEN 'bob' END, n / 4.0
        FROM generate_series(1, 600) AS n;
    CREATE TABLE comments (ticket int REFERENCES tickets ON DELETE CASCADE);
    INSERT INTO comments SELECT n % 10 + 11 FROM generate_series(1, 490) AS n;
    CREATE TABLE refunds (id text PRIMARY KEY, amount numeric(8,2), state text DEFAULT 'new');
    CREATE ROLE open LOGIN;
    GRANT USAGE, CREATE ON SCHEMA public TO open;
    GRANT SELECT, INSERT, UPDATE, DELETE ON tickets, refunds TO open;
";

/// Destinations by name, without their `connect`.
const DESTINATIONS: [(&str, &str); 3] = [
    ("*.sql", "statements: [delete]\neffects: public.effects"),
    ("reviewed.tickets", "table: public.tickets\nkey: id\noperations: [delete]"),
    ("reviewed.refunds", "table: public.refunds\nkey: id\noperations: [insert]"),
];

struct Scene {
    node: Node,
    database: tokio_postgres::Client,
    reviewers: [Client; 2],
    _server: Postgres,
    _home: TempDir,
}

impl Scene {
    async fn new() -> Self {
        let home = TempDir::new().unwrap();
        let server = Postgres::start("", &[]);
        let database = server.admin("postgres").await;
        database.batch_execute(TABLES).await.unwrap();
        let node = Node::start(home.path(), LOOPBACK).await;
        set_policy(&node.admin, GATES).await;
        for (name, keys) in DESTINATIONS {
            let document = format!(
                "kind: postgres\nconnect: {{host: 127.0.0.1, port: {}, database: postgres, \
                 user: open, tls: off}}\n{keys}\n",
                server.port
            );
            node.put("destinations", name, &document).await;
        }
        let reviewers = [node.reviewer.clone(), node.register("reviewer").await];
        Self { node, database, reviewers, _server: server, _home: home }
    }

    async fn submit(&self, resource: &str, payload: Value) -> String {
        let intent = json!({ "resource": resource, "payload": payload });
        self.node.agent.submit(&intent, None).await.unwrap().id
    }

    async fn rows(&self, table: &str) -> Vec<String> {
        let statement = format!("SELECT t::text FROM {table} AS t ORDER BY 1");
        self.database.query(&statement, &[]).await.unwrap().iter().map(|row| row.get(0)).collect()
    }

    /// The numbers of tickets and of comments.
    async fn counts(&self) -> [usize; 2] {
        [self.rows("tickets").await.len(), self.rows("comments").await.len()]
    }

    /// The diff of a revision, which is held without votes.
    async fn asked(&self, id: &str, revision: u64) -> Value {
        let seen = diff(&self.reviewers[0], id, revision).await;
        let held = self.reviewers[0].intent(id).await.unwrap().body;
        assert_eq!((&held["phase"], &held["votes"]), (&json!("held"), &json!([])), "{held}");
        seen
    }
}

fn table(name: &str, rows: u64, measured: bool) -> Value {
    json!({ "table": format!("public.{name}"), "rows": rows, "measured": measured })
}

#[tokio::test]
async fn a_delete_approved_for_10_rows_that_hits_500_changes_nothing_and_asks_again() {
    let mut scene = Scene::new().await;
    let reviewer = &scene.reviewers[0];
    let cascade = json!([table("tickets", 10, true), table("comments", 490, true)]);
    let cases = [
        // owner, what happens after the preview, measured tables, tickets and comments at the end
        ("bob", "", cascade, [590, 0]),
        (
            "ann",
            "UPDATE tickets SET owner = 'ann' WHERE id > 110",
            json!([table("tickets", 500, true)]),
            [90, 0],
        ),
    ];
    for (owner, change, measured, left) in cases {
        let delete = json!({ "sql": "DELETE FROM tickets WHERE owner = $1", "params": [owner] });
        let id = scene.submit("reviewed.sql", delete.clone()).await;
        let seen = scene.asked(&id, 1).await;
        assert_eq!(seen["statement"]["tables"], json!([table("tickets", 10, false)]));
        assert_eq!(
            (&seen["statement"]["sample"][9]["owner"], &seen["rest"]),
            (&json!(owner), &delete)
        );
        scene.database.batch_execute(change).await.unwrap();
        let before = scene.counts().await;
        approve(reviewer, &id, &seen).await;

        let again = scene.asked(&id, 2).await;
        assert_eq!(
            (&again["statement"]["tables"], &again["counts"]["records"]),
            (&measured, &json!(500))
        );
        assert_eq!(scene.counts().await, before);
        // A refresh cannot see cascades, and keeps what was measured.
        reviewer.post(&["v1", "intents", &id, "preview"], &json!({})).await.unwrap();
        assert_eq!(scene.asked(&id, 2).await["statement"], again["statement"]);
        approve(reviewer, &id, &again).await;
        let trail = succeeded(reviewer, &id).await;
        assert_eq!(trail.last().unwrap()["metadata"]["result"]["records"], 500);
        assert_eq!(scene.counts().await, left);
        assert_eq!(again["statement"]["reversible"], owner == "ann", "comments are not restored");
    }
    scene.node.stop().await;
}

#[tokio::test]
async fn a_ceiling_comes_only_from_rows_that_policy_or_people_have_seen() {
    let mut scene = Scene::new().await;
    let reviewer = &scene.reviewers[0];
    let delete = |sql: &str| json!({ "sql": sql });
    // Policy allows one row, but not the 49 that follow it.
    let id = scene.submit("limited.sql", delete("DELETE FROM tickets WHERE id = 1")).await;
    succeeded(reviewer, &id).await;
    let id = scene.submit("limited.sql", delete("DELETE FROM tickets WHERE id = 11")).await;
    assert_eq!(scene.asked(&id, 2).await["statement"]["rows"], 50);

    // The login works only after a failed preview, so the approval covers none of the rows.
    let later = "CREATE TABLE later AS TABLE comments; GRANT ALL ON later TO open";
    scene.database.batch_execute(&format!("{later}; ALTER ROLE open NOLOGIN")).await.unwrap();
    let end_sessions = "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity \
                        WHERE application_name = 'quorum-gate'";
    scene.database.batch_execute(end_sessions).await.unwrap();
    let id = scene.submit("reviewed.sql", delete("DELETE FROM later")).await;
    eventually("the preview has failed", || async {
        let diff = reviewer.get(&["v1", "intents", &id, "diff"]).await.ok()?.body;
        (diff["state"] == "failed").then_some(())
    })
    .await;
    scene.database.batch_execute("ALTER ROLE open LOGIN").await.unwrap();
    reviewer.approve(&id, &Decision::default()).await.unwrap();
    assert_eq!(scene.asked(&id, 2).await["statement"]["rows"], 490);
    assert_eq!((scene.counts().await, scene.rows("later").await.len()), ([599, 490], 490));
    scene.node.stop().await;
}

#[tokio::test]
async fn a_statement_with_a_filter_stays_held_or_is_judged_by_its_counted_rows() {
    let mut scene = Scene::new().await;
    let reviewer = &scene.reviewers[0];
    let delete = |filter: &str| json!({ "sql": format!("DELETE FROM tickets WHERE {filter}") });
    let cases = [
        // resource, filter, counted rows, reason
        ("limited.sql", "owner = 'ann'", 10, "Record count is unknown"),
        ("limited.sql", "owner = 'nobody'", 0, "Record count is unknown"),
        ("declared.sql", "owner IS NULL", 580, "Record count 580 exceeds"),
    ];
    for (resource, filter, rows, reason) in cases {
        let id = scene.submit(resource, delete(filter)).await;
        assert_eq!(scene.asked(&id, 1).await["statement"]["rows"], rows, "{filter}");
        let held = reviewer.intent(&id).await.unwrap().body;
        assert!(held["reason_detail"].as_str().unwrap().starts_with(reason), "{held}");
    }
    assert_eq!(scene.counts().await, [600, 490]);

    let id = scene.submit("declared.sql", delete("owner = 'ann'")).await;
    succeeded(reviewer, &id).await;
    assert_eq!(scene.counts().await, [590, 490]);
    scene.node.stop().await;
}

#[tokio::test]
async fn inserts_and_deletes_are_previewed_written_and_rolled_back() {
    let mut scene = Scene::new().await;
    let reviewer = &scene.reviewers[0];
    let cases = [
        // table, record, whether its row exists, changed and cleared fields, rows afterwards
        (
            "refunds",
            json!({ "op": "insert", "id": "r1", "set": { "amount": 12.5 } }),
            false,
            [1, 0],
            1,
        ),
        ("tickets", json!({ "op": "delete", "id": 3 }), true, [3, 3], 599),
    ];
    for (table, record, exists, [changed, cleared], rows) in cases {
        let before = scene.rows(table).await;
        let id = scene.submit(&format!("reviewed.{table}"), json!({ "records": [record] })).await;
        let seen = scene.asked(&id, 1).await;
        let counts = json!({
            "records": 1, "unknown_records": 0, "changed_records": 1, "changed_fields": changed,
            "cleared_fields": cleared,
        });
        assert_eq!(seen["counts"], counts);
        let shown = &seen["records"][0];
        assert_eq!((&shown["op"], &shown["exists"]), (&record["op"], &json!(exists)));
        approve(reviewer, &id, &seen).await;
        succeeded(reviewer, &id).await;
        let after = scene.rows(table).await;
        assert_eq!(after.len(), rows);

        let (undo, left) = undone(&scene.reviewers, &id).await;
        assert_eq!((scene.rows(table).await, left), (before, Value::Null));
        undone(&scene.reviewers, &undo).await;
        assert_eq!(scene.rows(table).await, after);
    }
    scene.node.stop().await;
}

#[tokio::test]
async fn people_are_asked_again_about_other_rows_and_never_about_an_invalid_statement() {
    let mut scene = Scene::new().await;
    let reviewer = &scene.reviewers[0];
    let newest = "DELETE FROM tickets WHERE id = (SELECT max(id) FROM tickets)";
    let id = scene.submit("reviewed.sql", json!({ "sql": newest })).await;
    let seen = scene.asked(&id, 1).await;
    assert_eq!(seen["statement"]["unidentified_tables"], json!([]));
    scene.database.batch_execute("INSERT INTO tickets DEFAULT VALUES").await.unwrap();
    approve(reviewer, &id, &seen).await;
    assert_eq!(scene.asked(&id, 2).await["statement"]["sample"][0]["id"], 601);

    let id = scene.submit("reviewed.sql", json!({ "sql": "DELETE FROM comments" })).await;
    let blocked = eventually("the statement is blocked", || async {
        Some(reviewer.intent(&id).await.ok()?.body).filter(|intent| intent["phase"] == "blocked")
    })
    .await;
    assert!(blocked["reason_detail"].as_str().unwrap().contains("permission denied"), "{blocked}");
    assert_eq!(scene.counts().await, [601, 490]);
    scene.node.stop().await;
}
