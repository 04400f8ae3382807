//! Compares the old and the new values of a statement in all of its rows, without running it.
//!
//! Invariant: a column whose values cannot be computed is reported as unknown, never as unchanged.

use std::collections::BTreeMap;

use serde::Deserialize;
use types::{Operation, OverwrittenField, ValueChanges};

use super::checked::Checked;
use super::outline::{Assignment, RowSource};
use crate::connectors::postgres::sql::{Spelling, name};
use crate::connectors::records::Fault;

/// The columns and members of JSON columns that are counted. With more, all columns are unknown.
const FIELDS_MAX: usize = 2_000;
/// The characters of a JSON key that a path keeps.
const KEY_CHARS_MAX: usize = 100;

/// Matches a text that has more than spaces and invisible characters.
const VISIBLE: &str = r"'[^\s\u00a0\u00ad\u2000-\u200f\u2028-\u202f\u205f\u2060\u3000\ufeff]'";
const NUMBER: &str = r"'^-?[0-9]+(\.[0-9]+)?$'";

/// What a statement does to the values that its table has.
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
    is_money: bool,
}

/// A row of [`query`].
#[derive(Deserialize)]
struct Counted {
    /// The position of the column among the computed ones, from 1.
    column: usize,
    keys: Vec<String>,
    changed: u64,
    overwritten: u64,
    /// Whether it is in an item of a list. The old items cannot be matched with the new ones.
    is_item: bool,
    cleared: u64,
    emptied_lists: u64,
    has_numbers: bool,
    largest_change_percent: u64,
}

impl Comparison {
    pub(super) async fn read(checked: &Checked<'_>) -> Result<Self, Fault> {
        let outline = checked.outline;
        if let (Operation::Delete, RowSource::Table(from)) = (outline.operation, &checked.rows) {
            return Self::read_deleted(checked, from).await;
        }
        let mut values = new_values(checked);
        let counted = match &checked.rows {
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
                comparison.overwritten.push(whole_column(checked, &assignment.column));
            }
        }
        Ok(comparison)
    }

    /// A deleted row loses every value. Unlike [`query`], this makes no row for each of them, and
    /// so stays fast for a wide table.
    async fn read_deleted(checked: &Checked<'_>, from: &str) -> Result<Self, Fault> {
        let readable = checked.columns.names(|column| column.may_read);
        let counts: Vec<_> = readable
            .iter()
            .map(|column| {
                let column = name(column);
                format!(
                    "json_build_array(count(*) FILTER (WHERE {column}::text ~ {VISIBLE}), \
                     count(*) FILTER (WHERE jsonb_typeof(to_jsonb({column})) = 'number') > 0)"
                )
            })
            .collect();
        let (with, counts) = (&checked.outline.with, counts.join(", "));
        let query = format!("{with} SELECT unnest(ARRAY[{counts}])::text FROM {from}");
        let rows = checked.optional(&query).await?.unwrap_or_default();
        let counted: BTreeMap<&str, String> = readable.into_iter().zip(rows).collect();
        let mut comparison = Self::default();
        for (key, column) in &checked.columns.0 {
            let mut field = whole_column(checked, key);
            let row = counted.get(key.as_str());
            match row.and_then(|row| serde_json::from_str::<(u64, bool)>(row).ok()) {
                Some((0, _)) => continue,
                Some((cleared, has_numbers)) => {
                    let may_have_numbers = field.may_have_members || column.kind == "money";
                    comparison.changed += cleared;
                    field.changes = Some(ValueChanges {
                        cleared,
                        emptied_lists: 0,
                        has_numbers: has_numbers || may_have_numbers,
                        largest_change_percent: u64::MAX,
                    });
                }
                None => {}
            }
            comparison.overwritten.push(field);
        }
        Ok(comparison)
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
            changes: (!counted.is_item).then_some(changes),
            may_have_members: false,
        });
    }
}

/// A column whose changes are not known yet.
fn whole_column(checked: &Checked<'_>, column: &str) -> OverwrittenField {
    let found = checked.columns.0.get(column);
    let may_have_members =
        found.is_some_and(|found| matches!(found.spelling, Spelling::Jsonb | Spelling::Opaque));
    OverwrittenField { path: vec![column.to_owned()], changes: None, may_have_members }
}

pub(super) fn new_values<'c>(checked: &'c Checked<'_>) -> Vec<NewValue<'c>> {
    let values = checked.outline.assignments.iter().filter_map(|assignment| {
        let column = checked.columns.0.get(&assignment.column).filter(|column| column.may_read)?;
        let sql = format!("({})::{}", assignment.value.as_ref()?, column.kind);
        Some(NewValue { assignment, sql, is_money: column.kind == "money" })
    });
    values.collect()
}

/// It is `None` if the server refuses the query, as it does for the columns of a joined table.
async fn count(
    checked: &Checked<'_>,
    values: &[NewValue<'_>],
    from: &str,
) -> Result<Option<Vec<Counted>>, Fault> {
    let rows = checked.optional(&query(checked, values, from)).await?;
    let rows = rows.filter(|rows| rows.len() <= FIELDS_MAX);
    Ok(rows.and_then(|rows| rows.iter().map(|row| serde_json::from_str(row).ok()).collect()))
}

/// Returns a [`Counted`] for each field that changes. It follows the members of JSON objects, also
/// in lists, so that a member which disappears counts as cleared.
fn query(checked: &Checked<'_>, values: &[NewValue<'_>], from: &str) -> String {
    let (style, with) = (&checked.style, &checked.outline.with);
    let (mut olds, mut news) = (Vec::new(), Vec::new());
    for value in values {
        // JSON has money as a text with the server's currency sign.
        let cast = if value.is_money { "::numeric" } else { "" };
        olds.push(style.jsonb(&format!("{}{cast}", name(&value.assignment.column))));
        news.push(style.jsonb(&format!("{}{cast}", value.sql)));
    }
    let (olds, news, limit, unbounded) =
        (olds.join(", "), news.join(", "), FIELDS_MAX + 1, u64::MAX);
    format!(
        "WITH RECURSIVE quorum_gate_changes(place, keys, is_item, old, new) AS ( \
           SELECT place, ARRAY[]::text[], false, old, new \
           FROM ({with} SELECT ARRAY[{olds}], ARRAY[{news}] FROM {from}) AS s(olds, news), \
             unnest(olds, news) WITH ORDINALITY AS v(old, new, place) \
           WHERE old IS DISTINCT FROM new \
           UNION ALL \
           SELECT place, keys || left(key, {KEY_CHARS_MAX}), \
             is_item OR jsonb_typeof(old) = 'array', value, new -> key \
           FROM (SELECT * FROM quorum_gate_changes WHERE jsonb_typeof(old) IN ('object', 'array') \
               AND NOT coalesce(new @> old, false) OFFSET 0) AS parents, \
             jsonb_path_query(old, '$[*] ? (@.type() == \"object\")') AS item, jsonb_each(item) \
           WHERE value IS DISTINCT FROM new -> key) \
         SELECT json_build_object('column', place, 'keys', keys, 'changed', count(*), \
           'overwritten', count(*) FILTER (WHERE had_value), 'is_item', bool_or(is_item), \
           'cleared', count(*) FILTER (WHERE had_value AND after !~ {VISIBLE}), \
           'emptied_lists', count(*) FILTER (WHERE had_value AND new = '[]'), \
           'has_numbers', count(*) FILTER \
             (WHERE 'number' IN (jsonb_typeof(old), jsonb_typeof(new))) > 0, \
           'largest_change_percent', least({unbounded}, ceil(max(CASE WHEN NOT had_value THEN 0 \
             WHEN jsonb_typeof(old) = 'number' AND jsonb_typeof(new) = 'number' \
               OR before ~ {NUMBER} AND after ~ {NUMBER} THEN CASE \
                 WHEN before::numeric = after::numeric THEN 0 \
                 WHEN before::numeric = 0 THEN {unbounded} \
                 ELSE abs(100 * (after::numeric - before::numeric) / before::numeric) END \
             WHEN before || after ~ '[0-9]' THEN {unbounded} ELSE 0 END))))::text \
         FROM (SELECT *, jsonb_typeof(old) <> 'object' AND old <> '[]' AND before ~ {VISIBLE} \
           FROM (SELECT *, coalesce(old #>> '{{}}', ''), coalesce(new #>> '{{}}', '') \
             FROM quorum_gate_changes OFFSET 0) \
             AS t(place, keys, is_item, old, new, before, after) \
           OFFSET 0) AS c(place, keys, is_item, old, new, before, after, had_value) \
         GROUP BY place, keys ORDER BY place, keys LIMIT {limit}"
    )
}
