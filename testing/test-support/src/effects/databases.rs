//! The contacts of an incident in PostgreSQL, and the audit trails of their writes.

use client::{Client, Method, Request};
use serde_json::Value;

use crate::api::eventually;
use crate::incident;
use crate::postgres::Postgres;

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

/// Creates the table of the incident, with its rows as they were before.
pub async fn contacts(server: &Postgres) -> (tokio_postgres::Client, Value) {
    let database = server.admin("postgres").await;
    database.batch_execute(TABLE).await.unwrap();
    let before = incident("crm-before.json");
    let fill = "INSERT INTO contacts SELECT n.* FROM jsonb_array_elements($1::text::jsonb) AS r, \
                jsonb_populate_record(null::contacts, r || '{\"writes\": 0}') AS n";
    database.execute(fill, &[&before["rows"].to_string()]).await.unwrap();
    (database, before)
}

/// The request that makes it a destination, through this port.
pub fn destination(port: u16) -> Request {
    destination_within(port, "2m")
}

/// The same with the server's time-out for a statement and for an idle transaction.
pub fn destination_within(port: u16, statement_timeout: &str) -> Request {
    let document = format!(
        "kind: postgres\nconnect: {{host: 127.0.0.1, port: {port}, database: postgres, user: open, \
         tls: off}}\ntable: public.contacts\nkey: id\nlock_timeout: 2m\n\
         statement_timeout: {statement_timeout}\n",
    );
    let put = Request::new(Method::Put, &["v1", "destinations", "crm.contacts"]);
    put.yaml(document.into_bytes())
}

pub async fn rows(database: &tokio_postgres::Client) -> Vec<Value> {
    let statement = "SELECT to_jsonb(c)::text FROM contacts AS c ORDER BY id";
    let rows = database.query(statement, &[]).await.unwrap();
    rows.iter().map(|row| serde_json::from_str(row.get(0)).unwrap()).collect()
}

/// The trail of an intent once it has succeeded.
pub async fn succeeded(auditor: &Client, id: &str) -> Vec<Value> {
    trail_with(auditor, id, "execution_succeeded").await
}

/// The trail of an intent once it contains an event of this kind.
pub async fn trail_with(auditor: &Client, id: &str, kind: &str) -> Vec<Value> {
    eventually(&format!("{kind} of {id}"), || async {
        let trail = auditor.get(&["v1", "intents", id, "audit"]).await.ok()?;
        let events = trail.body["events"].as_array()?.clone();
        events.iter().any(|row| row["event_type"] == kind).then_some(events)
    })
    .await
}
