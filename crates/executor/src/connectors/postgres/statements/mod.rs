//! SQL statements: counted before anybody decides, and run under the approved number as a ceiling.
//!
//! A preview never runs the statement, because a rollback does not undo what sequences and triggers
//! have done. It queries the rows that the statement addresses, in a read-only transaction, so it
//! cannot see cascades. Those are measured when the approved statement runs.
//! Invariant: a statement commits only if no table has more changed rows than were approved for it.

mod outline;
mod payload;

use std::collections::BTreeMap;
use std::time::Duration;

use ledger::{AffectedTable, TargetRow, TargetRows};
use serde_json::json;
use templates::data::Payload;
use tokio::time::timeout;
use tokio_postgres::Error;
use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;
use types::PostgresTarget;
use types::limits::{SQL_SAMPLE_ROWS_MAX, SQL_TABLES_MAX, SQL_TRANSACTION_MS_MAX};

use self::outline::RowSource;
use self::payload::Statement;
use super::changes::{Counters, check_counted, counted_name};
use super::effects::{Effect, set_records};
use super::session::{Session, SessionContext, TextParameter, Value};
use super::{Written, begin_once, check_constraints, commit, sql, taken_back};
use crate::connectors::Order;
use crate::connectors::records::{Differences, Fault, refused, shows_a_secret};
use crate::connectors::retry::CallGuard;
use crate::expected::Expected;

/// Columns of a row in a sample, and characters of a value.
const SAMPLE_COLUMNS_MAX: usize = 50;
const SAMPLE_CHARS_MAX: usize = 200;

/// The first of some names that belongs to a function which may have side effects. Functions that
/// SQL cannot call, and volatile ones that only make a value, do not count. `$1`: the names.
const VOLATILE: &str = "SELECT p.proname::text FROM pg_catalog.pg_proc AS p \
     WHERE p.proname = ANY ($1::text[]::name[]) AND p.provolatile = 'v' \
     AND p.prorettype <> 'pg_catalog.trigger'::regtype \
     AND NOT 'pg_catalog.internal'::regtype::oid = ANY (p.proargtypes) \
     AND NOT (p.pronamespace = 'pg_catalog'::regnamespace AND p.proname IN \
     ('clock_timestamp', 'gen_random_uuid', 'nextval', 'random', 'uuidv4', 'uuidv7')) \
     ORDER BY 1 LIMIT 1";

/// How the transaction of a statement ended.
pub(super) enum Ran {
    Written(Written),
    /// It was rolled back; `measured` has the changed rows by table.
    OverCeiling {
        why: String,
        measured: serde_json::Value,
    },
}

/// A statement that the server has parsed and the gate accepts.
struct Checked {
    /// The name under which the rows of its own table are counted.
    table: String,
    types: Vec<Type>,
    texts: Vec<Option<String>>,
}

/// The rows that a statement affects by table, with a sample of those that it addresses.
/// `measured` is from a run of the same statement that was rolled back.
pub(super) async fn preview(
    place: &SessionContext<'_>,
    payload: &Payload,
    measured: Option<&str>,
) -> Result<TargetRows, Fault> {
    let statement = Statement::new(place.target, payload).map_err(refused)?;
    let session = Session::begin(place).await?;
    session.run(&sql::reading(place.target)).await.map_err(|error| session.fault(&error))?;
    let checked = check(&session, &statement).await?;
    let addressed = addressed(&session, &statement, &checked).await;
    let (rows, sample) = addressed.map_err(|error| match error.as_db_error() {
        // This is the query's own write, and no sign of a standby.
        Some(reported) if *reported.code() == SqlState::READ_ONLY_SQL_TRANSACTION => {
            refused(session.reported(reported))
        }
        _ => session.fault(&error),
    })?;
    if sample.iter().any(|row| session.redactor.text(row) != *row) {
        return Err(shows_a_secret());
    }
    session.end().await;
    let measured = measured.and_then(|text| serde_json::from_str(text).ok());
    let mut measured: BTreeMap<String, u64> = measured.unwrap_or_default();
    // A measurement includes cascades within the statement's own table; a query is newer.
    let own = measured.remove(&checked.table).filter(|measured| *measured >= rows);
    let own = AffectedTable {
        name: checked.table,
        rows: own.unwrap_or(rows),
        is_measured: own.is_some(),
    };
    let others =
        measured.into_iter().map(|(name, rows)| AffectedTable { name, rows, is_measured: true });
    let row = |row| TargetRow { id: String::new(), before: Some(row), whole: None };
    Ok(TargetRows {
        first: 0,
        rows: sample.into_iter().map(row).collect(),
        tables: [own].into_iter().chain(others).collect(),
    })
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
    let ran = timeout(within, prepare(&session, place.target, (order, &statement), wanted)).await;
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
    (order, statement): (&Order<'_>, &Statement),
    wanted: &dyn CallGuard,
) -> Result<Ran, Fault> {
    let fault = |error: Error| session.fault(&error);
    let effect = Effect { intent: order.intent, fence: order.fence, records: Some(0) };
    if let Some(written) = begin_once(session, target, effect).await? {
        return Ok(Ran::Written(written));
    }
    let checked = check(session, statement).await?;
    let effects = counted_name(session, &sql::quoted(&target.effects)).await?;
    let before = Counters::read(session).await?;
    if !wanted.still() {
        return Err(taken_back());
    }
    let parameters = checked.parameters();
    let reported =
        session.change(&statement.sql, &checked.bind(&parameters)).await.map_err(fault)?;
    check_constraints(session).await?;
    let changed = before.since(session).await?;
    let records = changed.values().sum();
    if changed.contains_key(&effects) {
        return Err(refused("a statement may not change the gate's table of effects"));
    }
    if changed.len() > SQL_TABLES_MAX {
        return Err(refused(format!("the statement changes more than {SQL_TABLES_MAX} tables")));
    }
    if reported > records {
        return Err(refused("the statement changed rows that the server does not count"));
    }
    if let Some(why) = over_ceiling(&changed, order.expected) {
        return Ok(Ran::OverCeiling { why, measured: json!(changed) });
    }
    set_records(session, target, order.intent, records).await.map_err(fault)?;
    Ok(Ran::Written(Written { records, before: false, left: Differences::default() }))
}

/// Says which tables have more changed rows than were approved, if any has.
fn over_ceiling(changed: &BTreeMap<String, u64>, expected: &Expected) -> Option<String> {
    let approved = if let Expected::AtMost(tables) = expected { tables.as_slice() } else { &[] };
    let exceeded = changed.iter().filter_map(|(name, rows)| {
        let ceiling =
            approved.iter().find(|table| table.name == *name).map_or(0, |table| table.rows);
        (*rows > ceiling).then(|| format!("{rows} rows of {name} ({ceiling} approved)"))
    });
    let exceeded = exceeded.collect::<Vec<_>>().join(", ");
    (!exceeded.is_empty()).then(|| format!("the statement was rolled back: it affects {exceeded}"))
}

/// Has the server parse a statement, within a transaction, and refuses what cannot be bounded.
async fn check(session: &Session, statement: &Statement) -> Result<Checked, Fault> {
    let fault = |error: Error| session.fault(&error);
    // The server must end quoted texts where the outline did.
    session.run("SET LOCAL standard_conforming_strings = on").await.map_err(fault)?;
    let calls = &statement.outline.calls;
    let volatile = session.rows(VOLATILE, &[(calls, Type::TEXT_ARRAY)]).await.map_err(fault)?;
    if let Some(row) = volatile.first() {
        let name: &str = row.try_get(0).map_err(fault)?;
        return Err(refused(format!(
            "the function `{name}` is volatile, so its effects cannot be previewed or bounded"
        )));
    }
    let types = session.parameter_types(&statement.sql).await.map_err(fault)?;
    if types.len() != statement.outline.parameters {
        return Err(refused("the server finds other parameters in the statement than the gate"));
    }
    // Parsing has locked the statement's table, so a foreign one shows already.
    check_counted(session).await?;
    let table = counted_name(session, &statement.outline.table).await?;
    Ok(Checked { table, texts: statement.texts(&types), types })
}

/// The number of rows that a statement addresses, and some of them as JSON objects.
async fn addressed(
    session: &Session,
    Statement { outline, .. }: &Statement,
    checked: &Checked,
) -> Result<(u64, Vec<String>), Error> {
    let query = match &outline.rows {
        RowSource::Listed(rows) => return Ok((*rows, Vec::new())),
        RowSource::Query(query) => query.clone(),
        RowSource::Table(from) => {
            // `*` is refused where the user may read only some columns.
            let readable =
                session.rows(sql::READABLE_COLUMNS, &[(&outline.table, Type::TEXT)]).await?;
            let columns = readable.iter().map(|row| row.try_get(0).map(sql::name));
            format!("SELECT {} FROM {from}", columns.collect::<Result<Vec<_>, _>>()?.join(", "))
        }
    };
    let parameters = checked.parameters();
    let values = checked.bind(&parameters);
    let counted = session.rows(&format!("SELECT count(*) FROM ({query}) AS s"), &values).await?;
    let rows = counted.first().map_or(Ok(0), |row| row.try_get::<_, i64>(0))?;
    let sample = format!(
        "SELECT (SELECT coalesce(jsonb_object_agg(f.key, CASE \
         WHEN length(f.value::text) <= {SAMPLE_CHARS_MAX} THEN f.value::jsonb \
         ELSE to_jsonb(left(f.value #>> '{{}}', {SAMPLE_CHARS_MAX}) || '...') END), '{{}}') \
         FROM (SELECT * FROM json_each(to_json(s.*)) LIMIT {SAMPLE_COLUMNS_MAX}) AS f)::text \
         FROM ({query}) AS s LIMIT {SQL_SAMPLE_ROWS_MAX}"
    );
    let sample = session.rows(&sample, &values).await?;
    Ok((rows.unsigned_abs(), sample.iter().map(|row| row.try_get(0)).collect::<Result<_, _>>()?))
}

impl Checked {
    fn parameters(&self) -> Vec<Option<TextParameter<'_>>> {
        self.texts.iter().map(|text| text.as_deref().map(TextParameter)).collect()
    }

    /// The types are stated, because the query of a preview may not use every parameter.
    fn bind<'p>(&self, parameters: &'p [Option<TextParameter<'_>>]) -> Vec<Value<'p>> {
        parameters.iter().zip(&self.types).map(|(text, kind)| (text as _, kind.clone())).collect()
    }
}
