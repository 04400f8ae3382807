//! The table of effects, in the target's database: it makes a write happen exactly once.
//!
//! The row of an intent is written in the transaction of its records. To find out the outcome of a
//! lost attempt the same row is written as `abandoned`, unless it exists: the server accepts one of
//! the two, so an attempt that is still running is too late then.
//! Invariant: an attempt writes records only under a row of its own fence, and none under a row
//! that is done.

use tokio_postgres::Error;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;
use types::{IntentId, LogIndex, PostgresTarget};

use super::session::{Session, Value};
use super::sql::{Isolation, opening, quoted};
use crate::connectors::records::{Fault, refused};

/// What an attempt writes of itself.
#[derive(Clone, Copy)]
pub(super) struct Effect {
    pub(super) intent: IntentId,
    pub(super) fence: LogIndex,
    /// Records that are written with it; `None` gives all older attempts up.
    pub(super) records: Option<usize>,
    pub(super) isolation: Isolation,
}

/// The state of an intent's row once an attempt has tried to write it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum EffectState {
    /// It is this attempt's, from its commit on.
    Ours,
    /// An attempt wrote the records.
    Done {
        /// How many.
        records: u64,
    },
    /// An attempt as new as this one, or newer, has abandoned this one.
    GivenUp,
}

/// Begins a transaction with the row of the intent in it. Waits for an open transaction that holds
/// the row.
pub(super) async fn begin(
    session: &Session,
    target: &PostgresTarget,
    effect: Effect,
) -> Result<EffectState, Fault> {
    let fault = |error: Error| session.fault(&error);
    session
        .run(&opening(target, effect.isolation))
        .await
        .map_err(|error| session.fault_of_opening(&error))?;
    match take(session, target, effect).await {
        Err(error) if is_missing(&error) => {
            make(session, target, effect.isolation).await.map_err(fault)?;
            match take(session, target, effect).await {
                Err(error) if is_missing(&error) => {
                    let definition = definition(target);
                    Err(refused(format!("the gate cannot create its table; run: {definition}")))
                }
                taken => taken.map_err(fault),
            }
        }
        taken => taken.map_err(fault),
    }
}

/// Corrects the number of records in the row that this transaction has written.
pub(super) async fn set_records(
    session: &Session,
    target: &PostgresTarget,
    intent: IntentId,
    records: u64,
) -> Result<(), Error> {
    let statement =
        format!("UPDATE {} SET records = $2 WHERE intent = $1", quoted(&target.effects));
    let (intent, records) = (intent.to_string(), number(records));
    session.change(&statement, &[(&intent, Type::TEXT), (&records, Type::INT8)]).await.map(drop)
}

async fn take(
    session: &Session,
    target: &PostgresTarget,
    effect: Effect,
) -> Result<EffectState, Error> {
    let table = quoted(&target.effects);
    let state = if effect.records.is_some() { "done" } else { "abandoned" };
    let (intent, fence) = (effect.intent.to_string(), number(effect.fence.0));
    let records = number(effect.records.unwrap_or_default() as u64);
    let statement = format!(
        "INSERT INTO {table} AS e (intent, fence, state, records, at) \
         VALUES ($1, $2, $3, $4, now()) ON CONFLICT (intent) DO UPDATE SET fence = \
         excluded.fence, state = excluded.state, records = excluded.records, at = excluded.at \
         WHERE e.state = 'abandoned' AND e.fence < excluded.fence"
    );
    let values: [Value<'_>; 4] =
        [(&intent, Type::TEXT), (&fence, Type::INT8), (&state, Type::TEXT), (&records, Type::INT8)];
    if session.change(&statement, &values).await? == 1 {
        return Ok(EffectState::Ours);
    }
    let statement = format!("SELECT records FROM {table} WHERE intent = $1 AND state = 'done'");
    let rows = session.rows(&statement, &[(&intent, Type::TEXT)]).await?;
    match rows.first() {
        Some(row) => {
            let records: Option<i64> = row.try_get(0)?;
            let records = u64::try_from(records.unwrap_or_default()).unwrap_or_default();
            Ok(EffectState::Done { records })
        }
        None => Ok(EffectState::GivenUp),
    }
}

/// Creates the table if the user may, and begins again. Whether it exists now is seen when it is
/// used: others may have created it at the same moment.
async fn make(
    session: &Session,
    target: &PostgresTarget,
    isolation: Isolation,
) -> Result<(), Error> {
    session.run("ROLLBACK").await?;
    if let Err(error) = session.run(&definition(target)).await {
        tracing::info!(%error, "the table of effects was not created");
    }
    session.run(&opening(target, isolation)).await
}

fn is_missing(error: &Error) -> bool {
    error.code() == Some(&SqlState::UNDEFINED_TABLE)
}

/// The statement that creates the table.
fn definition(target: &PostgresTarget) -> String {
    format!(
        "CREATE TABLE IF NOT EXISTS {} (intent text PRIMARY KEY, fence bigint, state text, \
         records bigint, at timestamptz)",
        quoted(&target.effects)
    )
}

/// Log indices and counts stay far below what the type of the column holds.
fn number(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}
