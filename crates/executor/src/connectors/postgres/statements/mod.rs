//! SQL statements: counted before anybody decides, and run under the approved number as a ceiling.
//!
//! A preview never runs the statement, because a rollback does not undo what sequences and triggers
//! have done. It queries the rows that the statement addresses, in a read-only transaction, so it
//! cannot see cascades. Those are measured when the approved statement runs.
//! Invariant: a statement commits only if no table has more changed rows than were approved for it,
//! and the rows that it addresses have the approved fingerprint, if there is one.

mod addressed;
mod checked;
mod outline;
mod payload;

use std::collections::BTreeMap;
use std::time::Duration;

use ledger::{AffectedTable, TargetRow, TargetRows};
use serde_json::json;
use templates::data::Payload;
use tokio::time::timeout;
use tokio_postgres::Error;
use types::limits::{SQL_TABLES_MAX, SQL_TRANSACTION_MS_MAX};
use types::{Digest, PostgresTarget};

use self::addressed::Addressed;
use self::checked::{CHANGES_EFFECTS, Checked, apply_settings};
use self::payload::Statement;
use super::changes::{Counters, counted_name, row_sources, storage};
use super::effects::{Effect, set_records};
use super::session::{Session, SessionContext};
use super::sql::Isolation;
use super::{Written, begin_once, check_constraints, commit, sql, taken_back};
use crate::connectors::Order;
use crate::connectors::records::{Fault, invalid, refused, shows_a_secret};
use crate::connectors::retry::CallGuard;
use crate::expected::Expected;

const OTHER_ROWS: &str = "the statement was rolled back: its rows have changed since the preview";

/// How the transaction of a statement ended.
pub(super) enum Ran {
    Written(Written),
    /// It was rolled back; `measured` has the changed rows by table.
    OverCeiling {
        why: String,
        measured: serde_json::Value,
    },
}

/// The rows that a statement affects by table, with a sample of those that it addresses.
/// `measured` is from a run of the same statement that was rolled back.
pub(super) async fn preview(
    place: &SessionContext<'_>,
    payload: &Payload,
    measured: Option<&str>,
) -> Result<TargetRows, Fault> {
    let statement = Statement::new(place.target, payload).map_err(invalid)?;
    let session = Session::begin(place).await?;
    session.run(&sql::reading(place.target)).await.map_err(|error| session.fault(&error))?;
    let checked = Checked::new(&session, place.target, &statement).await?;
    let addressed = Addressed::new(&checked).await?;
    let (rows, sample) = (addressed.count().await?, addressed.sample().await?);
    if sample.iter().any(|row| session.redactor.text(row) != *row) {
        return Err(shows_a_secret());
    }
    let measured = measured.and_then(|text| serde_json::from_str(text).ok());
    let mut measured: BTreeMap<String, u64> = measured.unwrap_or_default();
    // A measurement includes cascades within the statement's own table; a query is newer.
    let own = measured.remove(&checked.table).filter(|measured| *measured >= rows);
    let mut own = AffectedTable {
        name: checked.table.clone(),
        rows: own.unwrap_or(rows),
        is_measured: own.is_some(),
        fingerprint: addressed.fingerprint().await?,
        is_identified: addressed.is_identified && own.is_none_or(|measured| measured == rows),
    };
    if addressed.is_computed
        && keeps_changing(&session, place.target, &addressed, own.fingerprint).await?
    {
        own.forget_rows();
    }
    session.end().await;
    let others = measured.into_iter().map(|(name, rows)| AffectedTable {
        name,
        rows,
        is_measured: true,
        ..AffectedTable::default()
    });
    let row = |row| TargetRow { id: String::new(), before: Some(row), whole: None, literals: None };
    Ok(TargetRows {
        first: 0,
        rows: sample.into_iter().map(row).collect(),
        tables: [own].into_iter().chain(others).collect(),
    })
}

/// Whether each new transaction finds other rows, as when a view or a query computes values from
/// the time. No run could then match the preview. One difference may be somebody's write.
async fn keeps_changing(
    session: &Session,
    target: &PostgresTarget,
    addressed: &Addressed<'_>,
    mut last: Option<Digest>,
) -> Result<bool, Fault> {
    const COMPARISONS: usize = 3;
    let again = format!("ROLLBACK; {}", sql::reading(target));
    for _ in 0..COMPARISONS {
        session.run(&again).await.map_err(|error| session.fault(&error))?;
        apply_settings(session).await?;
        let next = addressed.fingerprint().await?;
        if next == last {
            return Ok(false);
        }
        last = next;
    }
    Ok(true)
}

/// Runs the statement of an order, or finds that it has run. `wanted` is checked before the
/// statement, and right before COMMIT is sent.
pub(super) async fn run(
    place: &SessionContext<'_>,
    order: &Order<'_>,
    wanted: &dyn CallGuard,
) -> Result<Ran, Fault> {
    let statement = Statement::new(place.target, &order.material.payload).map_err(refused)?;
    let session = Session::begin(place).await?;
    let within = Duration::from_millis(SQL_TRANSACTION_MS_MAX);
    let ran = timeout(within, prepare(&session, place.target, order, &statement, wanted)).await;
    let ran = ran.map_err(|_| refused("the server timed out"))??;
    if matches!(ran, Ran::Written(Written { before: false, .. })) {
        if !wanted.starts() {
            return Err(taken_back());
        }
        commit(&session, place.target).await?;
    }
    // Without COMMIT this rolls the transaction back.
    session.end().await;
    Ok(ran)
}

/// Everything up to the commit.
async fn prepare(
    session: &Session,
    target: &PostgresTarget,
    order: &Order<'_>,
    statement: &Statement,
    wanted: &dyn CallGuard,
) -> Result<Ran, Fault> {
    let fault = |error: Error| session.fault(&error);
    let approved =
        if let Expected::AtMost(tables) = order.expected { tables.as_slice() } else { &[] };
    let previewed = approved.first().and_then(|own| own.fingerprint);
    // The comparison and the statement must see the same rows.
    let isolation =
        if previewed.is_some() { Isolation::RepeatableRead } else { Isolation::ReadCommitted };
    let effect = Effect { intent: order.intent, fence: order.fence, records: Some(0), isolation };
    if let Some(written) = begin_once(session, target, effect).await? {
        return Ok(Ran::Written(written));
    }
    let checked = Checked::new(session, target, statement).await?;
    // With other rows the statement still runs, so that the next preview has its cascades.
    let has_drifted =
        previewed.is_some() && Addressed::new(&checked).await?.fingerprint().await? != previewed;
    let effects = counted_name(session, &sql::quoted(&target.effects)).await?;
    let own = match row_sources(session, &statement.outline.table).await?.as_slice() {
        [only] => storage(session, only).await?,
        // The preview of a join does not say which of its tables will change.
        _ => Vec::new(),
    };
    let before = Counters::read(session).await?;
    if !wanted.still() {
        return Err(taken_back());
    }
    let reported = checked.execute(statement).await.map_err(fault)?;
    check_constraints(session).await?;
    let mut changed = BTreeMap::<String, u64>::new();
    for (table, changes) in before.since(session).await? {
        if table == effects {
            return Err(refused(CHANGES_EFFECTS));
        }
        // The preview counted the rows of a view or a parent table under that name.
        let table = if own.contains(&table) { checked.table.clone() } else { table };
        *changed.entry(table).or_default() += changes.total();
    }
    let records = changed.values().sum();
    if changed.len() > SQL_TABLES_MAX {
        return Err(refused(format!("the statement changes more than {SQL_TABLES_MAX} tables")));
    }
    if reported > records {
        return Err(refused("the statement changed rows that the server does not count"));
    }
    if let Some(why) = over_ceiling(&changed, approved).or(has_drifted.then(|| OTHER_ROWS.into())) {
        return Ok(Ran::OverCeiling { why, measured: json!(changed) });
    }
    set_records(session, target, order.intent, records).await.map_err(fault)?;
    Ok(Ran::Written(Written { records, ..Written::default() }))
}

/// Says which tables have more changed rows than were approved, if any has.
fn over_ceiling(changed: &BTreeMap<String, u64>, approved: &[AffectedTable]) -> Option<String> {
    let exceeded = changed.iter().filter_map(|(name, rows)| {
        let ceiling =
            approved.iter().find(|table| table.name == *name).map_or(0, |table| table.rows);
        (*rows > ceiling).then(|| format!("{rows} rows of {name} ({ceiling} approved)"))
    });
    let exceeded = exceeded.collect::<Vec<_>>().join(", ");
    (!exceeded.is_empty()).then(|| format!("the statement was rolled back: it affects {exceeded}"))
}
