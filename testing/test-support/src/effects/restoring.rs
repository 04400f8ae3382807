//! Writes to tables, and their rollbacks and undos.

use std::ops::Deref;
use std::path::Path;

use client::{Client, Decision};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::api::{Api, LOOPBACK, eventually};
use crate::postgres::Postgres;

/// Allows every small write.
pub const POLICY: &str =
    "gates: [{name: all, resource: crm.*, policies: [require_approval_over: 100]}]";
/// The same for statements, by their counted rows.
pub const STATEMENT_POLICY: &str = "gates: [{name: all, resource: crm.*, one_record: true, \
     policies: [require_approval_over: 200000]}]";

pub async fn set_policy(admin: &Client, policy: &str) {
    admin.put(&["v1", "policies"], &json!({ "policies": { "gates": policy } })).await.unwrap();
}

/// Creates tables, and makes each of them the destination `crm.TABLE`.
pub async fn create_tables(
    node: &Api,
    server: &Postgres,
    schema: &str,
    tables: &[&str],
) -> tokio_postgres::Client {
    let database = server.admin("postgres").await;
    let grants = "CREATE ROLE open LOGIN; GRANT USAGE, CREATE ON SCHEMA public TO open; \
                  GRANT ALL ON ALL TABLES IN SCHEMA public TO open";
    database.batch_execute(&format!("{schema}; {grants}")).await.unwrap();
    for table in tables {
        node.put("destinations", &format!("crm.{table}"), &destination(server, table)).await;
    }
    database
}

pub fn destination(server: &Postgres, table: &str) -> String {
    format!(
        "kind: postgres\ntable: public.{table}\nkey: id\noperations: [insert, update, delete]\n\
         connect: {{host: 127.0.0.1, port: {}, database: postgres, user: open, tls: off}}\n",
        server.port
    )
}

/// The document of a destination that takes statements.
pub fn statements(port: u16) -> String {
    format!(
        "kind: postgres\nstatements: [insert, update, delete]\neffects: public.effects\n\
         connect: {{host: 127.0.0.1, port: {port}, database: postgres, user: open, tls: off}}\n"
    )
}

/// A node whose destination `crm.sql` takes statements for a new database.
pub struct Scene<N> {
    pub node: N,
    pub database: tokio_postgres::Client,
    pub server: Postgres,
    _home: TempDir,
}

impl<N: Deref<Target = Api>> Scene<N> {
    pub async fn start(start_node: impl AsyncFnOnce(&Path, &str) -> N, schema: &str) -> Self {
        let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
        let node = start_node(home.path(), LOOPBACK).await;
        set_policy(&node.admin, STATEMENT_POLICY).await;
        let database = create_tables(&node, &server, schema, &[]).await;
        node.put("destinations", "crm.sql", &statements(server.port)).await;
        Self { node, database, server, _home: home }
    }

    /// Has the statements of a script run, and returns the ids of their intents.
    pub async fn agent_runs(&self, run: &str, script: &str) -> Vec<String> {
        let mut ids = Vec::new();
        for sql in script.split(';') {
            ids.push(run_sql(&self.node.agent, run, sql.trim()).await);
        }
        ids
    }

    pub async fn person_runs(&self, script: &str) {
        self.database.batch_execute(script).await.unwrap();
    }

    /// The rows of a query as one text.
    pub async fn text(&self, query: &str) -> String {
        let all =
            format!("SELECT coalesce(string_agg(t::text, ' ' ORDER BY t), '') FROM ({query}) t");
        self.database.query_one(&all, &[]).await.unwrap().get(0)
    }
}

/// Has a statement run through `crm.sql`, and returns the id of its intent.
pub async fn run_sql(agent: &Client, run: &str, sql: &str) -> String {
    let intent = json!({ "resource": "crm.sql", "payload": { "sql": sql }, "run": run });
    let id = agent.submit(&intent, None).await.unwrap().id;
    let intent = ended(agent, &id).await;
    assert_eq!(intent["phase"], "succeeded", "{sql}: {intent}");
    id
}

pub async fn undo_run(reviewer: &Client, run: &str) -> Value {
    finished(reviewer, &start_selection(reviewer, &json!({ "run": run })).await).await
}

pub async fn rows(database: &tokio_postgres::Client, table: &str) -> Vec<Value> {
    let query = format!("SELECT to_jsonb(t)::text FROM {table} AS t ORDER BY id");
    let rows = database.query(&query, &[]).await.unwrap();
    rows.iter().map(|row| serde_json::from_str(row.get(0)).unwrap()).collect()
}

/// An intent, once it has succeeded or failed.
pub async fn ended(client: &Client, id: &str) -> Value {
    eventually(&format!("{id} ends"), || async {
        let request = client::Request::get(&["v1", "intents", id]);
        let body = client.send(request.query("until", "done").query("wait", "1s")).await.ok()?.body;
        (body["phase"] == "succeeded" || body["phase"] == "failed").then_some(body)
    })
    .await
}

/// Has records written, and returns the id of their intent.
pub async fn write(agent: &Client, resource: &str, records: Value) -> String {
    write_in_run(agent, "only", resource, records).await
}

pub async fn write_in_run(agent: &Client, run: &str, resource: &str, records: Value) -> String {
    let (payload, metadata) = (json!({ "records": records }), json!({ "ticket": 7 }));
    let intent =
        json!({ "resource": resource, "payload": payload, "metadata": metadata, "run": run });
    let id = agent.submit(&intent, None).await.unwrap().id;
    let intent = ended(agent, &id).await;
    assert_eq!(intent["phase"], "succeeded", "{intent}");
    id
}

pub async fn roll_back(client: &Client, id: &str) -> String {
    let answer = client.post(&["v1", "intents", id, "rollback"], &json!({})).await.unwrap();
    answer.text("intent_id").unwrap().to_owned()
}

pub async fn plan(reviewer: &Client, resource: &str) -> Value {
    plan_selection(reviewer, &json!({ "resource": resource })).await
}

pub async fn plan_selection(reviewer: &Client, selection: &Value) -> Value {
    let request = json!({ "selection": selection });
    reviewer.post(&["v1", "undos", "plan"], &request).await.unwrap().body
}

/// Starts and approves the undo of all writes to a resource; returns its id.
pub async fn start_undo(reviewer: &Client, resource: &str) -> String {
    start_selection(reviewer, &json!({ "resource": resource })).await
}

pub async fn start_selection(reviewer: &Client, selection: &Value) -> String {
    start_request(reviewer, json!({ "selection": selection })).await
}

pub async fn start_request(reviewer: &Client, mut request: Value) -> String {
    let mut plan = reviewer.post(&["v1", "undos", "plan"], &request).await.unwrap().body;
    request["digest"] = plan["digest"].take();
    let undo = reviewer.post(&["v1", "undos"], &request).await.unwrap();
    let (id, digest) = (undo.text("intent_id").unwrap(), undo.text("approval_digest"));
    let decision = Decision { digest: digest.map(str::to_owned), ..Decision::default() };
    reviewer.approve(id, &decision).await.unwrap();
    id.to_owned()
}

pub async fn finished(reviewer: &Client, undo: &str) -> Value {
    eventually("the undo ends", || async {
        let body = reviewer.get(&["v1", "undos", undo]).await.ok()?.body;
        (body["done"] == true).then_some(body)
    })
    .await
}

pub async fn undo(reviewer: &Client, resource: &str) -> Value {
    finished(reviewer, &start_undo(reviewer, resource).await).await
}
