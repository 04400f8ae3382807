//! Compares the old and the new values of a statement in all of its rows, without running it.
//!
//! Invariant: a column whose values cannot be computed is reported as unknown, never as unchanged.

use serde::Deserialize;
use types::{Operation, OverwrittenField, ValueChanges};

use super::checked::Checked;
use super::outline::{Assignment, RowSource};
use crate::connectors::postgres::sql::name;
use crate::connectors::records::Fault;

/// The columns and members of JSON columns that are counted. With more, all columns are unknown.
const FIELDS_MAX: usize = 2_000;
/// The characters of a JSON key that a path keeps.
const KEY_CHARS_MAX: usize = 100;

/// Spaces and invisible characters.
const BLANK: &str = r"'^[\s\u00a0\u00ad\u2000-\u200f\u2028-\u202f\u205f\u2060\u3000\ufeff]*$'";
const NUMBER: &str = r"'^-?[0-9]{1,200}(\.[0-9]{1,200})?$'";

/// What an `INSERT` or an `UPDATE` does to the values that its table has.
#[derive(Default)]
pub(super) struct Comparison {
    /// The values of the computed columns that change.
    pub(super) changed: u64,
    pub(super) overwritten: Vec<OverwrittenField>,
}

/// An assigned column whose old and new values a query can compute.
pub(super) struct NewValue<'c> {
    pub(super) assignment: &'c Assignment,
    /// Its expression, converted to the type of the column.
    pub(super) sql: String,
}

/// A row of [`query`].
#[derive(Deserialize)]
struct Counted {
    /// The position of the column among the computed ones, from 1.
    column: usize,
    keys: Vec<String>,
    changed: u64,
    overwritten: u64,
    /// Whether it is a list of objects, whose items cannot be matched with the new ones.
    has_items: bool,
    cleared: u64,
    emptied_lists: u64,
    has_numbers: bool,
    largest_change_percent: u64,
}

impl Comparison {
    /// It is `None` for a `DELETE`, whose values are not counted.
    pub(super) async fn read(checked: &Checked<'_>) -> Result<Option<Self>, Fault> {
        let outline = checked.outline;
        if outline.operation == Operation::Delete {
            return Ok(None);
        }
        let mut values = new_values(checked);
        let counted = match &outline.rows {
            RowSource::Table(from) if !values.is_empty() => count(checked, &values, from).await?,
            // Nothing but its run tells which rows an upsert updates.
            _ => None,
        };
        let mut comparison = Self::default();
        match counted {
            Some(all) => all.into_iter().for_each(|one| comparison.add(&values, one)),
            None => values.clear(),
        }
        for assignment in &outline.assignments {
            if !values.iter().any(|value| value.assignment.column == assignment.column) {
                let path = vec![assignment.column.clone()];
                comparison.overwritten.push(OverwrittenField { path, changes: None });
            }
        }
        Ok(Some(comparison))
    }

    fn add(&mut self, values: &[NewValue<'_>], counted: Counted) {
        if counted.keys.is_empty() {
            self.changed += counted.changed;
        }
        if counted.overwritten == 0 {
            return;
        }
        let Counted { cleared, emptied_lists, has_numbers, largest_change_percent, .. } = counted;
        let changes = ValueChanges { cleared, emptied_lists, has_numbers, largest_change_percent };
        let column = values[counted.column - 1].assignment.column.clone();
        self.overwritten.push(OverwrittenField {
            path: [column].into_iter().chain(counted.keys).collect(),
            changes: (!counted.has_items).then_some(changes),
        });
    }
}

pub(super) fn new_values<'c>(checked: &'c Checked<'_>) -> Vec<NewValue<'c>> {
    let values = checked.outline.assignments.iter().filter_map(|assignment| {
        let column = checked.columns.0.get(&assignment.column).filter(|column| column.may_read)?;
        let sql = format!("({})::{}", assignment.value.as_ref()?, column.kind);
        Some(NewValue { assignment, sql })
    });
    values.collect()
}

/// It is `None` if the server refuses the query, as it does for the columns of a joined table.
async fn count(
    checked: &Checked<'_>,
    values: &[NewValue<'_>],
    from: &str,
) -> Result<Option<Vec<Counted>>, Fault> {
    let rows = checked.optional(&query(values, from)).await?;
    let rows = rows.filter(|rows| rows.len() <= FIELDS_MAX);
    Ok(rows.and_then(|rows| rows.iter().map(|row| serde_json::from_str(row).ok()).collect()))
}

/// Returns a [`Counted`] for each field that changes. It follows the members of JSON objects, so
/// that a member which disappears counts as cleared.
fn query(values: &[NewValue<'_>], from: &str) -> String {
    let list = |sql: fn(&NewValue<'_>) -> String| {
        values.iter().map(|one| format!("to_jsonb({})", sql(one))).collect::<Vec<_>>().join(", ")
    };
    let (olds, news) = (list(|one| name(&one.assignment.column)), list(|one| one.sql.clone()));
    let (limit, unbounded) = (FIELDS_MAX + 1, u64::MAX);
    format!(
        "WITH RECURSIVE quorum_gate_changes(place, keys, old, new) AS ( \
           SELECT place, ARRAY[]::text[], old, new \
           FROM (SELECT ARRAY[{olds}], ARRAY[{news}] FROM {from}) AS s(olds, news), \
             unnest(olds, news) WITH ORDINALITY AS v(old, new, place) \
           WHERE old IS DISTINCT FROM new \
           UNION ALL \
           SELECT place, keys || left(key, {KEY_CHARS_MAX}), value, new -> key \
           FROM quorum_gate_changes, jsonb_each(CASE jsonb_typeof(old) WHEN 'object' THEN old END) \
           WHERE value IS DISTINCT FROM new -> key) \
         SELECT json_build_object('column', place, 'keys', keys, 'changed', count(*), \
           'overwritten', count(*) FILTER (WHERE had_value), \
           'has_items', count(*) FILTER (WHERE old @> '[{{}}]') > 0, \
           'cleared', count(*) FILTER (WHERE had_value AND after ~ {BLANK}), \
           'emptied_lists', count(*) FILTER (WHERE had_value AND new = '[]'), \
           'has_numbers', count(*) FILTER \
             (WHERE 'number' IN (jsonb_typeof(old), jsonb_typeof(new))) > 0, \
           'largest_change_percent', least({unbounded}, max(CASE \
             WHEN NOT had_value OR before || after !~ '[0-9]' THEN 0 \
             WHEN before !~ {NUMBER} OR after !~ {NUMBER} THEN {unbounded} \
             WHEN before::numeric = after::numeric THEN 0 \
             WHEN before::numeric = 0 THEN {unbounded} \
             ELSE ceil(abs(100 * (after::numeric - before::numeric) / before::numeric)) \
           END)))::text \
         FROM (SELECT *, jsonb_typeof(old) <> 'object' AND old <> '[]' AND before !~ {BLANK} \
           FROM (SELECT *, coalesce(old #>> '{{}}', ''), coalesce(new #>> '{{}}', '') \
             FROM quorum_gate_changes OFFSET 0) AS t(place, keys, old, new, before, after) \
           OFFSET 0) AS c(place, keys, old, new, before, after, had_value) \
         GROUP BY place, keys ORDER BY place, keys LIMIT {limit}"
    )
}
