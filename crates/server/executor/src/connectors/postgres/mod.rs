//! The connector for PostgreSQL: the records of one intent, written to one table, exactly once.
//!
//! One transaction has the effect's row (`effects.rs`), the locks, the comparison with what is
//! expected, and the writes. Until COMMIT is sent nothing can have happened; if the answer to that
//! is lost, [`probe`] finds out, or makes it impossible.
//! A destination may take one SQL statement instead (`statements`), with the same promise.
//! Invariant: COMMIT is sent at most once in one transaction, and only after every statement before
//! it has been answered.

pub mod inspection;

pub(crate) mod lexer;
pub(crate) mod session;
pub(crate) mod sql;
pub(crate) mod style;

mod applying;
mod blame;
mod call;
mod changes;
mod columns;
mod comparing;
mod effects;
mod exchanges;
mod generated;
mod images;
mod login;
mod migrations;
mod pieces;
mod pipeline;
mod reactions;
mod reading;
mod relations;
mod shortfall;
mod side_effects;
mod statements;
mod stored;
mod table;
mod values;
mod writing;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use ledger::forms::previews::TargetRows;
use outbound::{SecretError, Secrets};
use serde_json::Value;
use tokio::time::{Instant, timeout, timeout_at};
use tokio_postgres::error::Severity;
use types::limits::SQL_TRANSACTION_MS_MAX;
use types::{IntentId, LogIndex, Operation, PostgresTarget, destination};

use self::effects::{Effect, EffectState, begin};
use self::pipeline::{both, maybe};
use self::session::Session;
use self::side_effects::Reach;
use self::sql::{Isolation, quoted};
use self::table::Table;
use crate::connectors::measurement::{EffectStore, Measurement};
use crate::connectors::records::{Differences, Fault, Record, check_operations, place, refused};
use crate::connectors::retry::CallGuard;
use crate::connectors::{Connector, Order, Outcome, Reader, Rows};
use crate::context::Context;
use templates::data::TemplateData;

pub use self::reading::Reading;
pub(crate) use self::relations::table_facts;
pub use self::session::SessionContext;
pub use self::shortfall::Shortfall;
pub use self::stored::Stored;

/// How long a transaction may wait for the ledger, even if its statements must be quicker.
const KEEPING_MS_MAX: u32 = 30_000;

impl Connector for PostgresTarget {
    fn check_secrets(&self, secrets: &Secrets) -> Result<(), String> {
        let password = self.password.as_deref().unwrap_or_default();
        secrets.check_host(password, &self.host).map_err(|error| error.to_string())
    }

    fn ready<'a>(
        &'a self,
        namespace: &'a str,
        secrets: &'a Secrets,
    ) -> BoxFuture<'a, Result<(), SecretError>> {
        Box::pin(async move {
            for name in self.password.iter().flat_map(|text| destination::secret_names(text)) {
                secrets.reveal(name, namespace, &self.host).await?;
            }
            Ok(())
        })
    }

    fn preview<'a>(
        &'a self,
        context: &'a Context,
        Reader { namespace, .. }: Reader<'a>,
        records: &'a [Record],
    ) -> BoxFuture<'a, Result<Box<dyn Rows + 'a>, Fault>> {
        Box::pin(async move {
            // What nobody may write is not shown either.
            check(self, records)?;
            let reading =
                Reading::begin(&SessionContext { context, target: self, namespace }).await?;
            Ok(Box::new(reading) as Box<dyn Rows>)
        })
    }

    fn preview_statement<'a>(
        &'a self,
        context: &'a Context,
        (namespace, material): (&'a str, &'a TemplateData),
        measured: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Option<TargetRows>, Fault>> {
        Box::pin(async move {
            if !self.takes_statements {
                return Ok(None);
            }
            let place = SessionContext { context, target: self, namespace };
            statements::preview(&place, &material.payload, measured).await.map(Some)
        })
    }

    fn execute<'a>(
        &'a self,
        context: &'a Context,
        order: &'a Order<'a>,
        wanted: &'a dyn CallGuard,
    ) -> BoxFuture<'a, Outcome> {
        let place = SessionContext { context, target: self, namespace: order.namespace };
        Box::pin(call::attempt(place, order, context.retries, wanted))
    }

    fn probe<'a>(
        &'a self,
        context: &'a Context,
        order: &'a Order<'a>,
        failed: (String, Option<Value>),
    ) -> BoxFuture<'a, Outcome> {
        let place = SessionContext { context, target: self, namespace: order.namespace };
        Box::pin(call::after(place, order, failed))
    }
}

/// What is to be written, and for which intent.
#[derive(Clone, Copy)]
pub struct Write<'a> {
    /// The intent that is carried out.
    pub intent: IntentId,
    /// The log index of the claim: the fencing token.
    pub fence: LogIndex,
    /// All of it.
    pub records: &'a [Record],
    /// How fields are treated that are not as expected.
    pub differing: Differing,
    /// See [`Order::effects`].
    pub effects: Option<&'a dyn EffectStore>,
}

/// How fields are treated that are not as expected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Differing {
    /// Nothing at all is written.
    Refuse,
    /// They are skipped; all others are written.
    Leave,
}

/// The result of a successful attempt.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Written {
    /// Records of the intent.
    pub records: u64,
    /// An older attempt had written them: this one wrote nothing.
    pub before: bool,
    /// Fields that a rollback has skipped.
    pub left: Differences,
    /// An older attempt wrote the rollback, and `left` was found by comparing its rows afterwards.
    pub is_compared: bool,
    /// Why the table refused some records of a rollback, by their positions.
    pub refused: BTreeMap<usize, String>,
    /// Those were all that needed a write, so there is nothing to commit.
    pub is_all_refused: bool,
    /// How the written rows differ from the records.
    pub stored: Stored,
    /// Where the rows of a rollback fall short of their earlier state.
    pub shortfall: Box<Shortfall>,
    /// What is to be kept in the ledger before the commit.
    pub measured: Option<Box<Measurement>>,
}

/// The outcome of older attempts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Probed {
    /// One of them wrote the records.
    Done {
        /// How many.
        records: u64,
    },
    /// None of them wrote anything, and none ever will.
    RuledOut,
}

/// Writes the records of an intent, or finds that they were written. `wanted` is checked between
/// the steps, and right before COMMIT is sent.
///
/// # Errors
/// See [`Fault`]: it says whether something may have been written.
pub async fn execute(
    place: &SessionContext<'_>,
    write: &Write<'_>,
    wanted: &dyn CallGuard,
) -> Result<Written, Fault> {
    let deadline = Instant::now() + Duration::from_millis(SQL_TRANSACTION_MS_MAX);
    check(place.target, write.records)?;
    let prepared = timeout_at(deadline, Box::pin(prepare(place, write, wanted))).await;
    let (session, mut written) = prepared.map_err(|_| refused("the server timed out"))??;
    finish(session, place.target, &mut written, write.effects, wanted).await?;
    // If this fails, those columns count as not restored.
    let measuring = shortfall::rewritten_columns(place, write.records, &written.stored);
    let measured = timeout_at(deadline, Box::pin(measuring)).await;
    written.shortfall.rewritten = measured.ok().and_then(Result::ok).unwrap_or_default();
    Ok(written)
}

/// Finds out the outcome of all attempts with an older fence, or the same. One that is still
/// running is waited for, or made impossible.
///
/// # Errors
/// Then nothing is known.
pub async fn probe(
    place: &SessionContext<'_>,
    intent: IntentId,
    fence: LogIndex,
) -> Result<Probed, Fault> {
    let effect = Effect { intent, fence, records: None, isolation: Isolation::ReadCommitted };
    let (session, state) = begin(place, effect, |_| async { Ok(()) }).await?;
    match state {
        EffectState::Ours(()) => commit(&session, place.target).await?,
        EffectState::Done(..) | EffectState::GivenUp => session.roll_back().await,
    }
    Ok(match state {
        EffectState::Done(records, _) => Probed::Done { records },
        EffectState::Ours(()) | EffectState::GivenUp => Probed::RuledOut,
    })
}

/// What can be refused without a server.
fn check(target: &PostgresTarget, records: &[Record]) -> Result<(), Fault> {
    // An insert is undone by a delete, and a delete by an insert of the whole row. If the row is
    // back with other values, that becomes an update of the whole row.
    let replaces_rows = target.allows(Operation::Delete);
    let undoes_row = |record: &Record| {
        record.is_rollback && (record.operation != Operation::Update || replaces_rows)
    };
    let has_whole_rows = target.allows(Operation::Insert) || target.allows(Operation::Delete);
    let allows =
        |record: &Record| target.allows(record.operation) || undoes_row(record) && has_whole_rows;
    check_operations(records, allows).map_err(refused)?;
    for (at, record) in records.iter().enumerate() {
        let is_any_allowed = target.columns.is_empty() || undoes_row(record);
        let may_be_written = |column: &String| {
            !target.key_columns().contains(column)
                && (is_any_allowed || target.columns.contains(column))
        };
        if let Some(column) = record.set.0.keys().find(|column| !may_be_written(column)) {
            let record = place(at, record);
            let why = format!("{record}: the destination does not allow writes to `{column}`");
            return Err(refused(why));
        }
    }
    Ok(())
}

/// Everything up to the commit.
async fn prepare(
    place: &SessionContext<'_>,
    write: &Write<'_>,
    wanted: &dyn CallGuard,
) -> Result<(Arc<Session>, Written), Fault> {
    let (Write { intent, fence, records, .. }, target) = (*write, place.target);
    let effect =
        Effect { intent, fence, records: Some(records.len()), isolation: Isolation::ReadCommitted };
    let describe = move |session: Arc<Session>| async move {
        both(Table::read(&session, target), Reach::read(&session, &quoted(&target.table))).await
    };
    let (session, state) = begin(place, effect, describe).await?;
    let written = match state {
        EffectState::Ours((table, reach)) => {
            writing::write(&session, &table, reach, write, wanted).await?
        }
        EffectState::Done(records, described) => {
            // The write is certain, even if its details cannot be found out any more.
            let details =
                described.as_ref().map(|(table, _)| writing::recover(&session, table, write));
            let details = maybe(details).await.ok().flatten().unwrap_or_default();
            Written { records, before: true, ..details }
        }
        EffectState::GivenUp => return Err(given_up()),
    };
    Ok((session, written))
}

fn given_up() -> Fault {
    refused("a newer attempt has abandoned this one")
}

/// Keeps the effect of a write in the ledger and then commits it, unless an older attempt has. In
/// this order, no leader can be lost between a write and the images that undo it.
async fn finish(
    session: Arc<Session>,
    target: &PostgresTarget,
    written: &mut Written,
    effects: Option<&dyn EffectStore>,
    wanted: &dyn CallGuard,
) -> Result<(), Fault> {
    if written.before || written.is_all_refused {
        session.roll_back().await;
        return Ok(());
    }
    if let Some((effects, measured)) = effects.zip(written.measured.take()) {
        if target.statement_timeout_ms < KEEPING_MS_MAX {
            let longer =
                format!("SET LOCAL idle_in_transaction_session_timeout = {KEEPING_MS_MAX}");
            session.perform(&longer).await?;
        }
        effects.keep(*measured).await?;
    }
    if !wanted.starts() {
        return Err(taken_back());
    }
    commit(&session, target).await
}

/// Runs deferred constraints and triggers now, where a violation is still reported in detail.
async fn check_constraints(session: &Session) -> Result<(), tokio_postgres::Error> {
    session.run("SET CONSTRAINTS ALL IMMEDIATE").await
}

fn taken_back() -> Fault {
    Fault::NotReady { why: "cancelled before it was written".into() }
}

/// Sends COMMIT. Only the server's own error proves that it did not.
async fn commit(session: &Session, target: &PostgresTarget) -> Result<(), Fault> {
    let within = Duration::from_millis(target.statement_timeout_ms.into());
    let why = match timeout(within, session.commit()).await {
        Ok(Ok(())) => return Ok(()),
        Ok(Err(error)) => {
            let severity = error.as_db_error().and_then(|reported| reported.parsed_severity());
            if severity == Some(Severity::Error) {
                return Err(session.fault(&error));
            }
            tracing::info!(%error, "the answer to COMMIT was lost");
            "the connection broke while the server committed"
        }
        Err(_) => "the answer to COMMIT timed out",
    };
    Err(Fault::Doubt { why: why.into() })
}
