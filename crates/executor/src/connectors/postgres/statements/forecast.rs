//! What a preview says about a statement beyond its rows: its new values, and whether it can be
//! undone. It evaluates the expressions of `SET` in a query, and never runs the statement.

use ledger::{EffectSummary, SideEffect, TargetRow};
use types::limits::{RECORDS_MAX, ROWS_BYTES_MAX, SQL_SAMPLE_ROWS_MAX};
use types::{Operation, PostgresTarget};

use super::addressed::shortened;
use super::checked::Checked;
use super::outline::RowSource;
use super::undoable::{CHANGES_KEY, Undoable, too_large};
use crate::connectors::postgres::sql::name;
use crate::connectors::postgres::table::Table;
use crate::connectors::records::Fault;

/// The quotes and signs around one value in an image.
const FIELD_BYTES: usize = 8;

/// The effect that a statement would have.
pub(super) struct Forecast {
    pub(super) summary: EffectSummary,
    /// A sample of an update's rows with their new values, if those can be computed.
    pub(super) sample: Option<Vec<TargetRow>>,
}

/// What is known of a statement from its count, and from a run that was rolled back.
pub(super) struct Known<'k> {
    pub(super) rows: u64,
    /// The columns that the user may read.
    pub(super) readable: &'k [String],
    pub(super) side_effects: Vec<SideEffect>,
}

pub(super) async fn forecast(
    checked: &Checked<'_>,
    target: &PostgresTarget,
    Known { rows, readable, side_effects }: Known<'_>,
) -> Result<Forecast, Fault> {
    let undoable = Undoable::read(checked).await?;
    let (mut effect, mut sample) = (undoable.effect.clone(), None);
    let mut is_too_large = rows > RECORDS_MAX;
    effect.rows = rows;
    if let RowSource::Table(from) = &checked.outline.rows {
        if undoable.obstacle.is_none() && !is_too_large {
            is_too_large = image_bytes(checked, &undoable, from).await? > ROWS_BYTES_MAX as u64;
        }
        let values = new_values(checked, target, &undoable, readable).await?;
        if let Some([changed, cleared]) = count_changes(checked, &values, from).await? {
            (effect.changed_fields, effect.cleared_fields) = (changed, cleared);
            // The sample has a limited number of columns.
            let mut shown = readable.to_vec();
            shown.sort_by_key(|one| !effect.key.contains(one) && !effect.assigned.contains(one));
            sample = sample_rows(checked, &shown, &values, from).await?;
        }
    }
    let obstacle = undoable.obstacle.or(undoable.changes_key.then(|| CHANGES_KEY.into()));
    let irreversible = obstacle.or(is_too_large.then(too_large)).or(undoable.missing_grant);
    Ok(Forecast {
        summary: EffectSummary { statement: Some(effect), side_effects, irreversible },
        sample,
    })
}

/// The quoted name and the new value of each assigned column that a query can compute.
async fn new_values(
    checked: &Checked<'_>,
    target: &PostgresTarget,
    undoable: &Undoable,
    readable: &[String],
) -> Result<Vec<(String, String)>, Fault> {
    if checked.outline.assignments.is_empty() {
        return Ok(Vec::new());
    }
    let mut target = undoable.target(target);
    // Only the types are needed, and the table may have no key.
    target.composite_key = Vec::new();
    let Some(any) = readable.first() else { return Ok(Vec::new()) };
    target.key.clone_from(any);
    let table = Table::of(checked.session, &target).await?;
    let known = checked.outline.assignments.iter().filter(|one| readable.contains(&one.column));
    let values = known.filter_map(|one| {
        let (value, kind) = (one.value.as_ref()?, table.kind(&one.column)?);
        Some((name(&one.column), format!("({value})::{kind}")))
    });
    Ok(values.collect())
}

/// The numbers of values that would change, and that would be cleared.
async fn count_changes(
    checked: &Checked<'_>,
    values: &[(String, String)],
    from: &str,
) -> Result<Option<[u64; 2]>, Fault> {
    if values.is_empty() {
        return Ok(None);
    }
    let (mut olds, mut news) = (Vec::new(), Vec::new());
    for (column, value) in values {
        olds.push(format!("{column}::text"));
        news.push(format!("{value}::text"));
    }
    let query = format!(
        "SELECT json_build_array(count(*) FILTER (WHERE old IS DISTINCT FROM new), count(*) FILTER \
         (WHERE btrim(old) <> '' AND btrim(coalesce(new, '')) = ''))::text \
         FROM (SELECT ARRAY[{}], ARRAY[{}] FROM {from}) AS s(olds, news), \
         unnest(olds, news) AS v(old, new)",
        olds.join(", "),
        news.join(", ")
    );
    Ok(optional(checked, &query)
        .await?
        .and_then(|texts| serde_json::from_str(&texts.concat()).ok()))
}

async fn sample_rows(
    checked: &Checked<'_>,
    columns: &[String],
    values: &[(String, String)],
    from: &str,
) -> Result<Option<Vec<TargetRow>>, Fault> {
    let old: Vec<_> = columns.iter().map(|column| name(column)).collect();
    let new: Vec<_> = values.iter().map(|(column, value)| format!("{value} AS {column}")).collect();
    let [old, new] = [old, new].map(|list| {
        shortened(&format!("(SELECT to_json(s.*) FROM (SELECT {}) AS s)", list.join(", ")))
    });
    let query = format!(
        "SELECT to_json(ARRAY[{old}, {new}])::text FROM {from} LIMIT {SQL_SAMPLE_ROWS_MAX}"
    );
    let row = |text: &String| {
        let (before, after) = serde_json::from_str(text).ok()?;
        Some(TargetRow { before, after, ..TargetRow::default() })
    };
    Ok(optional(checked, &query).await?.and_then(|texts| texts.iter().map(row).collect()))
}

/// About the size of the images of an update or a delete.
async fn image_bytes(checked: &Checked<'_>, undoable: &Undoable, from: &str) -> Result<u64, Fault> {
    let effect = &undoable.effect;
    let is_update = effect.operation == Operation::Update;
    let columns = if is_update { &effect.assigned } else { &undoable.columns };
    let names: usize = columns.iter().map(|column| column.len() + FIELD_BYTES).sum();
    let quoted: Vec<_> = columns.iter().chain(&effect.key).map(|column| name(column)).collect();
    let query = format!(
        "SELECT coalesce(sum(octet_length(ROW({})::text) + {names}), 0)::text FROM {from}",
        quoted.join(", ")
    );
    let bytes = optional(checked, &query).await?.and_then(|texts| texts.concat().parse().ok());
    Ok(bytes.unwrap_or(0_u64).saturating_mul(if is_update { 2 } else { 1 }))
}

/// The result of a query that a preview can do without.
async fn optional(checked: &Checked<'_>, query: &str) -> Result<Option<Vec<String>>, Fault> {
    let session = checked.session;
    session.run("SAVEPOINT optional").await.map_err(|error| session.fault(&error))?;
    match checked.query(query).await {
        Err(Fault::Refused(_)) => {
            session.run("ROLLBACK TO optional").await.map_err(|error| session.fault(&error))?;
            Ok(None)
        }
        found => found.map(Some),
    }
}
