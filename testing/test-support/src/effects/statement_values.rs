//! A node with rules on cleared and changed values, and a database for its statements.

use std::ops::Deref;
use std::path::Path;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::api::{Api, LOOPBACK, eventually};
use crate::postgres::Postgres;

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

pub const TABLES: &str = r#"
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

pub const FROM_FIXES: &str =
    "UPDATE contacts c SET email = (SELECT email FROM fixes f WHERE f.id = c.id)";

pub struct Scene<N> {
    pub node: N,
    pub database: tokio_postgres::Client,
    _server: Postgres,
    _home: TempDir,
}

impl<N: Deref<Target = Api>> Scene<N> {
    pub async fn new(start_node: impl AsyncFnOnce(&Path, &str) -> N) -> Self {
        let (home, server) = (TempDir::new().unwrap(), Postgres::start("", &[]));
        let database = server.admin("postgres").await;
        let role = "CREATE ROLE open LOGIN; GRANT ALL ON SCHEMA public TO open;";
        database.batch_execute(&format!("{role}{TABLES}")).await.unwrap();
        let node = start_node(home.path(), LOOPBACK).await;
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

    pub async fn submit(&self, gate: &str, sql: &str) -> String {
        self.node.submit(&format!("{gate}.sql"), json!({ "sql": sql })).await
    }

    /// The intent, once it has ended or waits for people.
    pub async fn settled(&self, id: &str) -> Value {
        eventually("the intent is settled", || async {
            let intent = self.node.agent.intent(id).await.unwrap().body;
            let is_running = intent["phase"] == "allowed" || intent["phase"] == "claimed";
            (!is_running && intent["preview"]["state"] != "pending").then_some(intent)
        })
        .await
    }
}
