//! The table of effects, in the target's database: it makes a write happen exactly once.
//!
//! The row of an intent is written in the transaction of its records. To find out the outcome of a
//! lost attempt the same row is written as `abandoned`, unless it exists: the server accepts one of
//! the two, so an attempt that is still running is too late then.
//! Invariant: an attempt writes records only under a row of its own fence, and none under a row
//! that is done.

use std::sync::Arc;

use futures::future::join;
use tokio_postgres::Error;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;
use types::{IntentId, LogIndex, PostgresTarget};

use super::pipeline::both;
use super::session::{Session, SessionContext, Value};
use super::sql::{IS_WRITING, Isolation, opening, quoted};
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

/// The state of an intent's row once an attempt has tried to write it, with what was read along
/// with that.
pub(super) enum EffectState<T> {
    /// It is this attempt's, from its commit on.
    Ours(T),
    /// An attempt wrote this many records.
    Done(u64, Option<T>),
    /// An attempt as new as this one, or newer, has abandoned this one.
    GivenUp,
}

/// Begins a transaction with the row of the intent in it, and runs `first` in the same round trip.
/// Waits for an open transaction that holds the row.
pub(super) async fn begin<T, F: Future<Output = Result<T, Fault>>>(
    place: &SessionContext<'_>,
    effect: Effect,
    first: impl Fn(Arc<Session>) -> F,
) -> Result<(Arc<Session>, EffectState<T>), Fault> {
    let (target, first) = (place.target, &first);
    let opening = opening(target, effect.isolation);
    let steps = move |session| enter(session, target, effect, first);
    match Session::begin(place, &opening, steps).await? {
        (session, Some(state)) => return Ok((session, state)),
        (session, None) => make(&session, target).await?,
    }
    let (session, state) = Session::begin(place, &opening, steps).await?;
    Ok((session, state.ok_or_else(|| missing(target))?))
}

/// Rolls a transaction back and begins the next in the same way, in one round trip.
pub(super) async fn begin_again<T, F: Future<Output = Result<T, Fault>>>(
    session: &Arc<Session>,
    target: &PostgresTarget,
    effect: Effect,
    first: impl Fn(Arc<Session>) -> F,
) -> Result<EffectState<T>, Fault> {
    let opening = format!("ROLLBACK; {}", opening(target, effect.isolation));
    let entered = enter(session.clone(), target, effect, &first);
    both(session.perform(&opening), entered).await?.1.ok_or_else(|| missing(target))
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

/// The first steps of a transaction. It is `None` if the table does not exist.
async fn enter<T, F: Future<Output = Result<T, Fault>>>(
    session: Arc<Session>,
    target: &PostgresTarget,
    effect: Effect,
    first: &impl Fn(Arc<Session>) -> F,
) -> Result<Option<EffectState<T>>, Fault> {
    let (taken, found) = join(take(&session, target, effect), first(session.clone())).await;
    match taken {
        Ok(EffectState::Ours(())) => found.map(EffectState::Ours).map(Some),
        Ok(EffectState::Done(records, _)) => Ok(Some(EffectState::Done(records, found.ok()))),
        Ok(EffectState::GivenUp) => Ok(Some(EffectState::GivenUp)),
        Err(error) if error.code() == Some(&SqlState::UNDEFINED_TABLE) => Ok(None),
        Err(error) => Err(session.fault(&error)),
    }
}

async fn take(
    session: &Session,
    target: &PostgresTarget,
    effect: Effect,
) -> Result<EffectState<()>, Error> {
    let table = quoted(&target.effects);
    let state = if effect.records.is_some() { "done" } else { "abandoned" };
    let (intent, fence) = (effect.intent.to_string(), number(effect.fence.0));
    let records = number(effect.records.unwrap_or_default() as u64);
    // This is sent before BEGIN is answered. If that failed, the row would be committed alone.
    let insert = format!(
        "INSERT INTO {table} AS e (intent, fence, state, records, at) \
         SELECT $1, $2, $3, $4, now() WHERE {IS_WRITING} \
         ON CONFLICT (intent) DO UPDATE SET fence = \
         excluded.fence, state = excluded.state, records = excluded.records, at = excluded.at \
         WHERE e.state = 'abandoned' AND e.fence < excluded.fence"
    );
    let values: [Value<'_>; 4] =
        [(&intent, Type::TEXT), (&fence, Type::INT8), (&state, Type::TEXT), (&records, Type::INT8)];
    let select = format!("SELECT records FROM {table} WHERE intent = $1 AND state = 'done'");
    let (inserted, rows) =
        both(session.change(&insert, &values), session.rows(&select, &values[..1])).await?;
    match rows.first() {
        _ if inserted == 1 => Ok(EffectState::Ours(())),
        Some(row) => {
            let records: Option<i64> = row.try_get(0)?;
            let records = u64::try_from(records.unwrap_or_default()).unwrap_or_default();
            Ok(EffectState::Done(records, None))
        }
        None => Ok(EffectState::GivenUp),
    }
}

/// Creates the table if the user may. Whether it exists now is seen when it is used: others may
/// have created it at the same moment.
async fn make(session: &Session, target: &PostgresTarget) -> Result<(), Fault> {
    let opening = opening(target, Isolation::ReadCommitted);
    if let Err(error) =
        session.run(&format!("ROLLBACK; {opening}; {}; COMMIT", definition(target))).await
    {
        if error.code() == Some(&SqlState::READ_ONLY_SQL_TRANSACTION) {
            return Err(session.fault(&error));
        }
        tracing::info!(%error, "the table of effects was not created");
    }
    Ok(())
}

fn missing(target: &PostgresTarget) -> Fault {
    refused(format!("the gate cannot create its table; run: {}", definition(target)))
}

/// The statement that creates the table of effects.
#[must_use]
pub fn definition(target: &PostgresTarget) -> String {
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
