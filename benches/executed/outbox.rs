//! What a team would build instead of a gate: an outbox table in PostgreSQL, and its workers.
//!
//! As in the gate, the submit, the claim and the outcome are each on two of three disks before the
//! next step begins. Each is one prepared statement that commits by itself.

use std::cell::Cell;
use std::path::Path;
use std::sync::{Arc, Once};
use std::time::Duration;

use anyhow::{Result, bail, ensure};
use futures::future::try_join_all;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio_postgres::{Client, Row, Statement};

use crate::Options;
use crate::callers::RESOURCE;
use crate::http::{HttpConnection, random_key};
use crate::load::Caller;
use crate::machine::family;
use crate::postgres_server::{Installed, Server, settings};
use crate::steady::{self, Plan, priced_payload};
use crate::target::{Target, plain_payload};
use crate::timing::{Figures, Load, wait_for_count};

const SETTINGS: &str = "
synchronous_standby_names = 'ANY 1 (*)'
shared_buffers = 512MB
max_wal_size = 4GB
# A plan that was made for the empty table must not scan the full one.
enable_seqscan = off
enable_bitmapscan = off
plan_cache_mode = force_generic_plan
jit = off
";
/// No index covers the outcome's columns, and pages have room, so that an outcome is a HOT update.
const SCHEMA: &str = "
create table outbox (
    id bigint generated always as identity primary key,
    idempotency_key text not null unique, resource text not null, payload text not null,
    submitted_at timestamptz not null default now(), claimed_at timestamptz,
    finished_at timestamptz, status integer
) with (fillfactor = 70);
create index unclaimed on outbox (id) where claimed_at is null";
const SUBMIT: &str = "
insert into outbox (idempotency_key, resource, payload) values ($1, $2, $3)
on conflict (idempotency_key) do nothing returning id";
const CLAIM: &str = "
update outbox set claimed_at = now() where id = any(array(
    select id from outbox where claimed_at is null order by id limit $1 for update skip locked))
returning id, idempotency_key, payload";
const REPORT: &str = "
update outbox set finished_at = now(), status = ($2::integer[])[array_position($1::bigint[], id)]
where id = any($1::bigint[])";

const SUBMIT_WITH_DUTIES: &str = "select submit($1, $2, $3)";
/// Finished writes, with ids below those that the load gets.
const STORE: &str = "
insert into outbox overriding system value
select -number, md5(number::text), $2, $3, now(), now(), now(), 200
from generate_series($1::bigint, 1, -1) as number";
const EXPIRE_EVERY: Duration = Duration::from_secs(1);

const SYNCHRONOUS_STANDBYS: &str =
    "pg_stat_replication where state = 'streaming' and sync_state = 'quorum'";
const WAITING_COMMITS: &str = "pg_stat_activity where wait_event = 'SyncRep'";

/// What a submit has to do.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Duties {
    /// It stores the write under its key.
    Plain,
    /// It also keeps a dedup window and a budget, as [`steady`] describes.
    Steady,
}

/// A caller that inserts one write at a time.
struct Submitter {
    client: Client,
    submit: Statement,
    duties: Duties,
    /// Wakes a worker. Polling would be slower, and so would `NOTIFY`, which serialises commits.
    submitted: Arc<Notify>,
}

/// Measures the outbox with workers that each claim up to `claim_rows` rows at once. It returns one
/// round with plain duties, and all rounds of the steady state.
pub(crate) async fn executed(
    options: &Options,
    home: &Path,
    claim_rows: u16,
    duties: Duties,
) -> Result<Vec<Figures>> {
    let target = Target::start().await?;
    let (primary, standbys) = start_servers(options, home).await?;
    let admin = primary.connect().await?;
    let (submitted, mut workers) = (Arc::new(Notify::new()), JoinSet::new());
    if duties == Duties::Steady {
        admin.batch_execute(&steady::schema()).await?;
        let stored = i64::try_from(options.stored)?;
        admin.execute(STORE, &[&stored, &RESOURCE, &priced_payload(0)]).await?;
        admin.batch_execute("vacuum analyze outbox").await?;
        admin.batch_execute("checkpoint").await?;
        workers.spawn(expire(primary.connect().await?));
    }
    for _ in 0..options.concurrency / claim_rows {
        let open = |_| HttpConnection::open(target.address, "outbox", "application/json");
        let connections = try_join_all((0..claim_rows).map(open)).await?;
        workers.spawn(work(primary.connect().await?, connections, submitted.clone()));
    }
    let connect = |_| Submitter::connect(&primary, duties, submitted.clone());
    let mut load = Load::new(try_join_all((0..options.callers).map(connect)).await?);
    let servers: Vec<u32> =
        standbys.iter().chain([&primary]).flat_map(|server| family(server.id())).collect();
    let counted = Cell::new(0);
    let finished = async |writes: u64| {
        target.wait_for_calls(writes).await?;
        // The rows of earlier rounds have been counted.
        let before = counted.replace(writes);
        wait_for_rows(&admin, &succeeded_after(before), writes - before).await
    };
    let measured = async {
        match duties {
            Duties::Plain => Ok(vec![load.measure_warm(options.writes, &servers, finished).await?]),
            Duties::Steady => {
                let plan = Plan { stored: 0, round_writes: options.round_writes };
                steady::rounds(options, &mut load, plan, &servers, finished).await
            }
        }
    };
    let rounds = tokio::select! {
        rounds = measured => rounds?,
        Some(ended) = workers.join_next() => bail!("a worker stopped: {ended:?}"),
    };
    verify_replication(&primary, &standbys, load.submitted).await?;
    workers.shutdown().await;
    target.verify(load.submitted, duties.payload()).await?;
    verify_waiting(&primary, standbys, load.submitted).await?;
    Ok(rounds)
}

/// Starts a primary with the table `outbox`, and its two standbys.
async fn start_servers(options: &Options, home: &Path) -> Result<(Server, [Server; 2])> {
    static DESCRIBED: Once = Once::new();
    let installed = Installed::find()?;
    let connections = options.callers + options.concurrency + 10;
    let configuration = format!("{SETTINGS}max_connections = {connections}\n");
    let primary = Server::primary(&installed, &home.join("primary"), &configuration).await?;
    let standbys = [
        primary.standby(&installed, &home.join("standby-1")).await?,
        primary.standby(&installed, &home.join("standby-2")).await?,
    ];
    let admin = primary.connect().await?;
    wait_for_rows(&admin, SYNCHRONOUS_STANDBYS, 2).await?;
    admin.batch_execute(SCHEMA).await?;
    let description = settings(&admin).await?;
    DESCRIBED.call_once(|| println!("  (PostgreSQL: {description})"));
    Ok((primary, standbys))
}

impl Duties {
    fn payload(self) -> fn(u64) -> String {
        match self {
            Self::Plain => plain_payload,
            Self::Steady => priced_payload,
        }
    }
}

impl Submitter {
    async fn connect(primary: &Server, duties: Duties, submitted: Arc<Notify>) -> Result<Self> {
        let client = primary.connect().await?;
        let statement = if duties == Duties::Plain { SUBMIT } else { SUBMIT_WITH_DUTIES };
        let submit = client.prepare(statement).await?;
        Ok(Self { client, submit, duties, submitted })
    }
}

impl Caller for Submitter {
    async fn call(&mut self, number: u64) -> Result<()> {
        let (key, payload) = (random_key(), self.duties.payload()(number));
        self.client.query_one(&self.submit, &[&key, &RESOURCE, &payload]).await?;
        self.submitted.notify_one();
        Ok(())
    }
}

/// Repeatedly claims a row for each connection, makes the calls together, and commits the outcomes.
async fn work(
    client: Client,
    mut connections: Vec<HttpConnection>,
    submitted: Arc<Notify>,
) -> Result<()> {
    let (claim, report) = (client.prepare(CLAIM).await?, client.prepare(REPORT).await?);
    let limit = i64::try_from(connections.len())?;
    loop {
        let rows = client.query(&claim, &[&limit]).await?;
        if rows.is_empty() {
            submitted.notified().await;
            continue;
        }
        let (mut ids, mut calls) = (Vec::<i64>::new(), Vec::new());
        for (connection, row) in connections.iter_mut().zip(&rows) {
            ids.push(row.try_get("id")?);
            calls.push(call_target(connection, row));
        }
        let statuses = try_join_all(calls).await?;
        let reported = client.execute(&report, &[&ids, &statuses]).await?;
        ensure!(usize::try_from(reported)? == ids.len(), "a claimed row has disappeared");
    }
}

async fn expire(client: Client) -> Result<()> {
    loop {
        tokio::time::sleep(EXPIRE_EVERY).await;
        for statement in steady::EXPIRE {
            client.batch_execute(statement).await?;
        }
    }
}

async fn call_target(connection: &mut HttpConnection, row: &Row) -> Result<i32> {
    let key: &str = row.try_get("idempotency_key")?;
    let payload: &str = row.try_get("payload")?;
    let (status, _) = connection.exchange("POST /calls", Some(key), payload).await?;
    Ok(status.into())
}

/// The rows with a successful outcome and a larger id. The load's ids count up from 1.
fn succeeded_after(id: u64) -> String {
    format!("outbox where id > {id} and status = 200")
}

/// Checks that both standbys have every outcome.
async fn verify_replication(primary: &Server, standbys: &[Server; 2], writes: u64) -> Result<()> {
    wait_for_rows(&primary.connect().await?, SYNCHRONOUS_STANDBYS, 2).await?;
    for standby in standbys {
        wait_for_rows(&standby.connect().await?, &succeeded_after(0), writes).await?;
    }
    Ok(())
}

/// Checks that a submit cannot commit without the standbys.
async fn verify_waiting(primary: &Server, standbys: [Server; 2], writes: u64) -> Result<()> {
    let admin = primary.connect().await?;
    drop(standbys);
    let mut submitter = Submitter::connect(primary, Duties::Plain, Arc::default()).await?;
    tokio::select! {
        waiting = wait_for_rows(&admin, WAITING_COMMITS, 1) => waiting,
        ended = submitter.call(writes) => bail!("a commit did not wait for a standby: {ended:?}"),
    }
}

/// Waits until a table, with its `where` clause, has this many rows.
async fn wait_for_rows(client: &Client, table: &str, rows: u64) -> Result<()> {
    let query = client.prepare(&format!("select count(*) from {table}")).await?;
    let count = async || {
        let found: i64 = client.query_one(&query, &[]).await?.try_get(0)?;
        Ok(u64::try_from(found)?)
    };
    wait_for_count(&format!("rows in {table}"), rows, count).await
}
