//! What a preview says about a statement beyond its rows: its new values, and whether it can be
//! undone. It evaluates the expressions of `SET` in a query, and never runs the statement.

use ledger::forms::previews::{EffectSummary, SideEffect, TargetRow};
use types::Operation;
use types::limits::{RECORDS_MAX, ROWS_BYTES_MAX, SQL_SAMPLE_ROWS_MAX};

use super::addressed::{row_as_json, shortened};
use super::checked::Checked;
use super::outline::RowSource;
use super::undoable::{CHANGES_KEY, too_large};
use super::values::{Comparison, NewValue, new_values};
use crate::connectors::postgres::pipeline::{maybe, pipeline};
use crate::connectors::postgres::sql::name;
use crate::connectors::records::Fault;

/// The quotes and signs around one value in an image.
const FIELD_BYTES: usize = 8;

/// What queries have found out about a statement's effect.
#[derive(Default)]
pub(super) struct Forecast {
    image_bytes: u64,
    comparison: Comparison,
    /// A sample of an update's rows with their new values, if those can be computed.
    pub(super) sample: Option<Vec<TargetRow>>,
}

impl Forecast {
    pub(super) async fn read(checked: &Checked<'_>) -> Result<Self, Fault> {
        let RowSource::Table(from) = &checked.rows else {
            return Ok(Self { comparison: Comparison::read(checked).await?, ..Self::default() });
        };
        let (values, has_images) = (shown_values(checked), checked.undoable.obstacle.is_none());
        let (image_bytes, comparison, sample) = pipeline!(
            maybe(has_images.then(|| image_bytes(checked, from))),
            Comparison::read(checked),
            maybe(values.first().map(|_| sample_rows(checked, &values, from))),
        )
        .await?;
        Ok(Self { image_bytes: image_bytes.unwrap_or(0), comparison, sample: sample.flatten() })
    }

    /// Whether [`Self::read`] tries to take a sample.
    pub(super) fn takes_sample(checked: &Checked<'_>) -> bool {
        matches!(checked.rows, RowSource::Table(_)) && !shown_values(checked).is_empty()
    }

    /// The effect of a statement that addresses this many `rows`. The `side_effects` are from a run
    /// that was rolled back.
    pub(super) fn summary(
        &self,
        checked: &Checked<'_>,
        rows: u64,
        side_effects: Vec<SideEffect>,
    ) -> EffectSummary {
        let undoable = &checked.undoable;
        let mut effect = undoable.effect.clone();
        effect.rows = rows;
        let Comparison { changed, overwritten } = &self.comparison;
        // Without rows, even a column that cannot be computed keeps its values.
        let overwritten = if rows == 0 { &[] } else { &overwritten[..] };
        let cleared = overwritten.iter().filter_map(|field| Some(field.changes?.cleared));
        (effect.changed_fields, effect.cleared_fields) = (*changed, cleared.sum());
        effect.overwritten = Some(overwritten.to_vec());
        let is_too_large = rows > RECORDS_MAX || self.image_bytes > ROWS_BYTES_MAX as u64;
        let obstacle =
            undoable.obstacle.clone().or(undoable.changes_key.then(|| CHANGES_KEY.into()));
        let irreversible =
            obstacle.or(is_too_large.then(too_large)).or(undoable.missing_grant.clone());
        let irreversible = irreversible.or_else(|| undoable.reversal.obstacle(&side_effects));
        EffectSummary { statement: Some(effect), side_effects, irreversible }
    }
}

/// The new values that a sample shows. It leaves out those that will differ in a run.
fn shown_values<'c>(checked: &'c Checked<'_>) -> Vec<NewValue<'c>> {
    let mut values = new_values(checked);
    values.retain(|value| !value.assignment.depends_on_run);
    values
}

async fn sample_rows(
    checked: &Checked<'_>,
    values: &[NewValue<'_>],
    from: &str,
) -> Result<Option<Vec<TargetRow>>, Fault> {
    // The sample has a limited number of columns.
    let (mut columns, effect) =
        (checked.columns.names(|one| one.may_read), &checked.undoable.effect);
    columns.sort_by_key(|one| effect.key.iter().chain(&effect.assigned).all(|name| name != one));
    let old: Vec<_> = columns.iter().map(|column| name(column)).collect();
    let new: Vec<_> = values
        .iter()
        .map(|one| format!("{} AS {}", one.sql, name(&one.assignment.column)))
        .collect();
    let (with, json) = (&checked.outline.with, row_as_json(checked));
    let [old, new] = [old, new].map(|list| {
        shortened(&format!("(SELECT {json} FROM (SELECT {} OFFSET 0) AS s)", list.join(", ")))
    });
    let query = format!(
        "{with} SELECT to_json(ARRAY[{old}, {new}])::text FROM {from} LIMIT {SQL_SAMPLE_ROWS_MAX}"
    );
    let row = |text: &String| {
        let (before, after) = serde_json::from_str(text).ok()?;
        Some(TargetRow { before, after, ..TargetRow::default() })
    };
    Ok(checked.optional(&query).await?.and_then(|texts| texts.iter().map(row).collect()))
}

/// About the size of the images of an update or a delete.
async fn image_bytes(checked: &Checked<'_>, from: &str) -> Result<u64, Fault> {
    let (undoable, effect) = (&checked.undoable, &checked.undoable.effect);
    let is_update = effect.operation == Operation::Update;
    let columns = if is_update { &effect.assigned } else { &undoable.columns };
    let names: usize = columns.iter().map(|column| column.len() + FIELD_BYTES).sum();
    let quoted: Vec<_> = columns.iter().chain(&effect.key).map(|column| name(column)).collect();
    let query = format!(
        "SELECT coalesce(sum(bytes + {names}), 0)::text \
         FROM ({} SELECT octet_length(ROW({})::text) FROM {from} LIMIT {RECORDS_MAX}) AS s(bytes)",
        checked.outline.with,
        quoted.join(", ")
    );
    let bytes = checked.optional(&query).await?.and_then(|texts| texts.concat().parse().ok());
    Ok(bytes.unwrap_or(0_u64).saturating_mul(if is_update { 2 } else { 1 }))
}
