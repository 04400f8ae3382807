//! SQL statements: counted before anybody decides, and run under the approved number as a ceiling.
//!
//! A preview never runs the statement, because a rollback does not undo what sequences and triggers
//! have done. It queries the rows that the statement addresses, in a read-only transaction, so it
//! cannot see cascades. Those are measured when the approved statement runs.
//! Invariant: a statement commits only if no table has more changed rows than were approved for it,
//! and the rows that it addresses have the approved fingerprint, if there is one.

mod addressed;
mod capture;
mod checked;
mod forecast;
mod outline;
mod payload;
mod running;
mod undoable;

use ledger::{AffectedTable, TargetRow, TargetRows};
use templates::data::Payload;
use types::{Digest, PostgresTarget};

use self::addressed::Addressed;
use self::checked::{Checked, apply_settings};
use self::forecast::{Forecast, Known, forecast};
use self::payload::Statement;
use self::running::Exceeded;
pub(super) use self::running::{Ran, run};
use super::session::{Session, SessionContext};
use super::sql;
use crate::connectors::records::{Fault, invalid, shows_a_secret};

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
    let rows = addressed.count().await?;
    let (mut measured, side_effects) = Exceeded::parse(measured.unwrap_or_default());
    let known = Known { rows, readable: &addressed.readable, side_effects };
    let Forecast { summary, sample } = forecast(&checked, place.target, known).await?;
    let row = |row| TargetRow { before: Some(row), ..TargetRow::default() };
    let sample = match sample {
        Some(sample) => sample,
        None => addressed.sample().await?.into_iter().map(row).collect(),
    };
    if sample.iter().any(|row| session.holds_secret(row)) {
        return Err(shows_a_secret());
    }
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
    let tables = [own].into_iter().chain(others).collect();
    Ok(TargetRows { first: 0, rows: sample, tables, summary: Some(Box::new(summary)) })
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
