//! The names of approvers that a look-up or a table has for an intent.
//!
//! Invariant: a value that is missing or cannot be read is a nomination without names, which goes
//! to the fallback group. It never holds an intent by itself.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use expression::composed;
use policy::approvers::{ApproversFrom, NAMES_MAX, NamesAt, Nomination};
use policy::facts::Finding;
use serde_json::Value;
use types::limits::STRING_BYTES_MAX;

use super::compiled::Expression;
use super::evaluator::Evaluator;

/// The distinct values of one `from`. Each is a sorted list of names.
type Values = BTreeSet<Vec<String>>;

/// Finds the rows of a table by their keys.
struct Table<'t> {
    rows: &'t [(String, Vec<String>)],
    /// The rows by their composed keys, once a key has needed them.
    by_form: OnceCell<BTreeMap<Cow<'t, str>, &'t [String]>>,
}

impl Evaluator<'_> {
    /// What the entries of a `require_approvals` find, each with its compiled expression.
    pub(crate) fn nominations(&self, entries: &[ApproversFrom], all: &[Expression]) -> Finding {
        // This rule blocks nothing, so its failures say nothing about those that do.
        let was_interrupted = self.was_interrupted.get();
        let mut nominations = Vec::new();
        for (entry, (from, expression)) in (0..).zip(entries.iter().zip(all)) {
            let values = self.approver_values(&from.names, expression).into_iter();
            nominations.extend(values.map(|names| Nomination { entry, names, found: None }));
        }
        self.was_interrupted.set(was_interrupted);
        Finding::Nominations(nominations)
    }

    fn approver_values(&self, names: &NamesAt, expression: &Expression) -> Values {
        let mut values = Values::new();
        let fields = expression.is_per_record().then_some(&expression.record_fields);
        let table = Table {
            rows: if let NamesAt::Table(rows) = names { rows } else { &[] },
            by_form: OnceCell::new(),
        };
        let error = self.for_each(fields, &mut |position, _, steps| {
            let value = self.value(expression, position, steps)?;
            match names {
                NamesAt::Path(path) => add_at_path(&value, path, &mut values),
                NamesAt::Table(_) => add_from_table(&value, &table, &mut values),
            }
            Ok(())
        });
        if values.len() > NAMES_MAX {
            values.clear();
        }
        if error.is_some() || values.is_empty() {
            values.insert(Vec::new());
        }
        values
    }
}

impl<'t> Table<'t> {
    /// The names in the row of a key. A row whose key is written in the same way comes first.
    fn names(&self, key: &str) -> Option<&'t [String]> {
        let rows = self.rows;
        if let Ok(at) = rows.binary_search_by_key(&key, |row| row.0.as_str()) {
            return Some(&rows[at].1);
        }
        if key.is_ascii() {
            return None;
        }
        let by_form = self.by_form.get_or_init(|| {
            rows.iter().map(|(key, names)| (composed(key.into()), names.as_slice())).collect()
        });
        by_form.get(&*composed(key.into())).copied()
    }
}

/// A path continues into every item of a list, and each item needs its own approval. A list at the
/// end of the path has alternatives.
fn add_at_path(value: &Value, path: &[String], values: &mut Values) {
    match (value, path) {
        (Value::Array(items), []) => add(items.iter().filter_map(text), values),
        (one, []) => add(text(one), values),
        (Value::Array(items), _) if !items.is_empty() => {
            items.iter().for_each(|item| add_at_path(item, path, values));
        }
        (_, [field, rest @ ..]) => add_at_path(&value[field.as_str()], rest, values),
    }
}

fn add_from_table(key: &Value, table: &Table<'_>, values: &mut Values) {
    match key {
        Value::Array(keys) if !keys.is_empty() => {
            keys.iter().for_each(|key| add_from_table(key, table, values));
        }
        key => {
            let names = text(key).and_then(|key| table.names(&key));
            add(names.into_iter().flatten().cloned(), values);
        }
    }
}

fn add(names: impl IntoIterator<Item = String>, values: &mut Values) {
    let names: BTreeSet<String> = names.into_iter().collect();
    // One more than the limit shows that it was exceeded.
    if values.len() <= NAMES_MAX {
        values.insert(if names.len() > NAMES_MAX { Vec::new() } else { Vec::from_iter(names) });
    }
}

fn text(value: &Value) -> Option<String> {
    let text = match value {
        Value::String(text) => text.trim().to_owned(),
        Value::Number(number) => number.to_string(),
        _ => return None,
    };
    (1..=STRING_BYTES_MAX).contains(&text.len()).then_some(text)
}
