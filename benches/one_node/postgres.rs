//! The peer: PostgreSQL with its defaults and every sync on, one transaction per submit.
//!
//! A function records the idempotency key, the intent and an audit row, which is what a team would
//! build first instead of a gate. It judges nothing and proves nothing, so it has less work to do.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use tokio_postgres::{Client, Statement};

use crate::callers::{lead_id, payload};
use crate::load::{Caller, Numbers};
use crate::postgres_server::{Installed, Server, settings};

const SCHEMA: &str = "
create table idempotency (
    key text primary key, intent bigint not null, at timestamptz not null default now());
create sequence intent_id;
create table intent (
    id bigint primary key, resource text not null, trigger text not null, payload text not null,
    status text not null, at timestamptz not null default now());
create table audit (
    id bigint generated always as identity primary key, intent bigint not null,
    event text not null, at timestamptz not null default now());
create function submit(its_key text, its_payload text) returns bigint language plpgsql as $$
declare its_id bigint := nextval('intent_id');
begin
    insert into idempotency (key, intent) values (its_key, its_id) on conflict (key) do nothing;
    if not found then
        return null;
    end if;
    insert into intent (id, resource, trigger, payload, status)
        values (its_id, 'leads.outbound_call', 'webhook', its_payload, 'approved');
    insert into audit (intent, event) values (its_id, 'submitted');
    return its_id;
end $$;
";

/// A running server.
pub(crate) struct Postgres {
    server: Server,
    /// Its version and the settings that make it durable.
    pub(crate) shown: String,
}

impl Postgres {
    /// Creates a new database and starts it.
    pub(crate) async fn start(installed: &Installed, home: &Path) -> Result<Self> {
        let server = Server::primary(installed, &home.join("postgres"), "").await?;
        let client = server.connect().await?;
        client.batch_execute(SCHEMA).await?;
        Ok(Self { server, shown: settings(&client).await? })
    }

    /// The parent of all other processes of the server.
    pub(crate) fn id(&self) -> u32 {
        self.server.id()
    }

    /// Connections with the call prepared.
    pub(crate) async fn connections(&self, count: u16) -> Result<Vec<PostgresConnection>> {
        let mut connections = Vec::new();
        for _ in 0..count {
            let client = self.server.connect().await?;
            let call = client.prepare("select submit($1, $2)").await?;
            connections.push(PostgresConnection { client, call });
        }
        Ok(connections)
    }

    /// Checks that it accepts a new key and refuses the same one again.
    pub(crate) async fn prove(&self, numbers: &Numbers) -> Result<()> {
        let mut connections = self.connections(1).await?;
        let connection = connections.first_mut().context("one connection")?;
        let number = numbers.next();
        connection.call(number).await?;
        ensure!(connection.call(number).await.is_err(), "a duplicate was not refused");
        Ok(())
    }
}

/// One session of the server.
pub(crate) struct PostgresConnection {
    client: Client,
    call: Statement,
}

impl Caller for PostgresConnection {
    async fn call(&mut self, number: u64) -> Result<()> {
        let key = lead_id(number);
        let payload = payload(&key);
        let row = self.client.query_one(&self.call, &[&key, &payload]).await?;
        let id: Option<i64> = row.try_get(0)?;
        id.map(|_| ()).context("a duplicate")
    }
}
