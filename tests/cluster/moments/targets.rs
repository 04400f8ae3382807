//! A table of leads that counts its writes.

#![allow(dead_code, reason = "each test uses its part of it")]

use std::sync::atomic::{AtomicU64, Ordering};

use crate::support::postgres::Postgres;

const TABLE: &str = "
    CREATE TABLE leads (id text PRIMARY KEY, phone text, writes int NOT NULL DEFAULT 0);
    CREATE FUNCTION count_up() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
        PERFORM pg_sleep(0.02); new.writes := old.writes + 1; RETURN new; END $$;
    CREATE TRIGGER count_up BEFORE UPDATE ON leads FOR EACH ROW EXECUTE FUNCTION count_up();
    CREATE ROLE open LOGIN;
    GRANT USAGE, CREATE ON SCHEMA public TO open;
    GRANT SELECT, UPDATE ON leads TO open;
";

/// The table.
pub(crate) struct Leads {
    database: tokio_postgres::Client,
    made: AtomicU64,
}

impl Leads {
    pub(crate) async fn make(server: &Postgres) -> Self {
        let database = server.admin("postgres").await;
        database.batch_execute(TABLE).await.unwrap();
        Self { database, made: AtomicU64::new(0) }
    }

    pub(crate) fn document(&self, port: u16) -> String {
        format!(
            "kind: postgres\nconnect: {{host: 127.0.0.1, port: {port}, database: postgres, \
             user: open, tls: off}}\ntable: public.leads\nkey: id\n"
        )
    }

    /// A new lead.
    pub(crate) async fn next(&self) -> String {
        let id = format!("lead-{}", self.made.fetch_add(1, Ordering::Relaxed));
        let insert = "INSERT INTO leads (id, phone) VALUES ($1, 'old')";
        self.database.execute(insert, &[&id]).await.unwrap();
        id
    }

    /// Inserts this many leads at once, `many-1` and so on.
    pub(crate) async fn fill(&self, leads: usize) {
        let insert = format!(
            "INSERT INTO leads (id, phone) SELECT 'many-' || n, 'old-' || n \
             FROM generate_series(1, {leads}) n"
        );
        self.database.batch_execute(&insert).await.unwrap();
    }

    /// The leads that were not written once: how often, and which.
    pub(crate) async fn not_once(&self) -> Vec<(i32, String)> {
        let statement = "SELECT writes, id FROM leads WHERE writes <> 1";
        let rows = self.database.query(statement, &[]).await.unwrap();
        rows.iter().map(|row| (row.get(0), row.get(1))).collect()
    }
}
