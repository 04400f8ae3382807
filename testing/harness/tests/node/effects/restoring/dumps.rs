//! Judges an undo by whole dumps of its target, without knowing how the gate works.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

/// A table, and the id of a row.
pub(super) type Key = (String, String);

/// Every row, with the text of each column that is not null. Columns that every write renews are
/// left out.
pub(super) type Dump = BTreeMap<Key, BTreeMap<String, String>>;

/// Follows who has changed what.
pub(super) struct Judge {
    current: Dump,
    /// The target as people alone would have left it.
    expected: Dump,
    /// The rows that people have inserted, deleted or edited.
    touched: BTreeSet<Key>,
    /// The cells whose present value is a person's.
    theirs: BTreeSet<(Key, String)>,
}

impl Judge {
    pub(super) fn new(dump: Dump) -> Self {
        let (touched, theirs) = Default::default();
        Self { current: dump.clone(), expected: dump, touched, theirs }
    }

    /// The ids of the rows that a table has now.
    pub(super) fn ids(&self, table: &str) -> Vec<String> {
        self.current.keys().filter(|key| key.0 == table).map(|key| key.1.clone()).collect()
    }

    pub(super) fn agent_wrote(&mut self, dump: Dump) {
        let current = &self.current;
        self.theirs.retain(|(key, column)| cell(&dump, key, column) == cell(current, key, column));
        self.current = dump;
    }

    pub(super) fn person_wrote(&mut self, dump: Dump) {
        for key in differing(&self.current, &dump) {
            self.theirs.retain(|(row, _)| *row != key || dump.contains_key(row));
            let Some(row) = dump.get(&key) else {
                self.expected.remove(&key);
                self.touched.insert(key);
                continue;
            };
            for (column, value) in row {
                if cell(&self.current, &key, column) != Some(value) {
                    self.expected
                        .entry(key.clone())
                        .or_default()
                        .insert(column.clone(), value.clone());
                    self.theirs.insert((key.clone(), column.clone()));
                }
            }
            self.touched.insert(key);
        }
        self.current = dump;
    }

    /// Notes a row that an undo may be unable to restore, because a person has built on it.
    pub(super) fn person_refers_to(&mut self, key: Key) {
        self.touched.insert(key);
    }

    /// Checks the dump after an undo with this result. `table` is the one that the agent wrote to.
    pub(super) fn check(&self, dump: &Dump, table: &str, result: &Value, case: &str) {
        let rest = result["rest"].as_array().unwrap();
        let names = |other: &str| {
            let is_named =
                |item: &Value| item["reason"].as_str().is_some_and(|it| it.contains(other));
            rest.iter().any(is_named) || result["added_rows"].to_string().contains(other)
        };
        // Triggers own their tables, and only people write notes.
        for (key, column) in self.theirs.iter().filter(|(key, _)| !key.0.starts_with("auto")) {
            let (before, after) = (cell(&self.current, key, column), cell(dump, key, column));
            assert_eq!(after, before, "{case}: a person's `{column}` of {key:?} is lost: {result}");
        }
        let has_lost_rows = self.expected.keys().any(|key| !dump.contains_key(key));
        for key in differing(&self.expected, dump) {
            let rows = [&self.expected, &self.current, dump].map(|one| one.get(&key));
            let about = format!("{case}: {key:?} expected, before and after: {rows:?}; {result}");
            if key.0 == table {
                // An added row may stay while a deleted one is not back.
                let is_kept = rows[0].is_none() && rows[1] == rows[2] && has_lost_rows;
                assert!(self.touched.contains(&key) || is_kept, "not restored, {about}");
                assert!(rest.iter().any(|item| item["record"] == key.1), "not reported, {about}");
            } else {
                assert!(names(&key.0), "not reported, {about}");
            }
            assert!(result["complete"] == false || key.0.starts_with("auto_log"), "{about}");
        }
    }
}

fn cell<'d>(dump: &'d Dump, key: &Key, column: &str) -> Option<&'d String> {
    dump.get(key)?.get(column)
}

fn differing(one: &Dump, other: &Dump) -> BTreeSet<Key> {
    one.keys().chain(other.keys()).filter(|key| one.get(*key) != other.get(*key)).cloned().collect()
}
