//! What the changes of an undo need of each other because of unique keys and foreign keys. Pure.
//!
//! Keys are compared only by the values that a change names. The database has the last word, and
//! what it refuses is tried again.

use std::collections::BTreeMap;

use payload_views::diff::operation;
use serde_json::Value;
use types::{Digest, Operation};

use super::account::id_text;
use super::timeline::NetChange;
use crate::intents::lookup_reader::TableFacts;

/// The keys of tables, by their routes.
#[derive(Default)]
pub(super) struct Keys(BTreeMap<String, Table>);

struct Table {
    /// The columns that have the id of a record.
    id_columns: Vec<String>,
    facts: TableFacts,
}

/// Something that happens to a value of a unique key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct KeyEvent {
    kind: EventKind,
    /// The digest of the key's name and the value.
    pub(super) value: Digest,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum EventKind {
    /// A row gets the value.
    Taken,
    /// A row gives it up.
    Freed,
    /// A row stops referring to it.
    Unreferenced,
}

/// A change runs after every change that gives what it needs.
#[derive(Default)]
pub(super) struct Dependencies {
    pub(super) needs: Vec<KeyEvent>,
    pub(super) gives: Vec<KeyEvent>,
}

/// A change with its dependencies.
pub(super) struct Node {
    pub(super) change: NetChange,
    pub(super) keys: Dependencies,
    /// Whether it deletes its row, or updates one that a later step deletes.
    pub(super) is_of_added_row: bool,
}

impl Node {
    pub(super) fn deletes(&self) -> bool {
        operation(&self.change.record) == Operation::Delete
    }

    pub(super) fn database(&self) -> Option<&str> {
        self.change.table.as_ref().map(|table| table.database.as_str())
    }
}

impl Keys {
    pub(super) fn add(&mut self, route: String, id_columns: Vec<String>, facts: TableFacts) {
        self.0.insert(route, Table { id_columns, facts });
    }

    /// Whether deleting from one table may clear references in another.
    pub(super) fn may_detach(&self, route: &str, other: &str) -> bool {
        self.0.get(route).is_none_or(|table| table.facts.detached.iter().any(|it| it == other))
    }

    /// Whether a change updates a [contested](TableFacts::contested) column.
    pub(super) fn is_contested(&self, change: &NetChange) -> bool {
        let mut columns = self.0.get(&change.route).into_iter().flat_map(|it| &it.facts.contested);
        operation(&change.record) == Operation::Update
            && columns.any(|column| change.record["set"].get(column).is_some())
    }

    pub(super) fn dependencies(&self, change: &NetChange) -> Dependencies {
        let mut found = Dependencies::default();
        let Some(table) = self.0.get(&change.route) else { return found };
        let (record, operation) = (&change.record, operation(&change.record));
        let id = if operation == Operation::Update { Vec::new() } else { table.id(&record["id"]) };
        for key in &table.facts.keys {
            let value_in = |fields: &str, unless: Operation| {
                let in_id = |column| id.get(table.id_columns.iter().position(|it| it == column)?);
                let values = key.columns.iter().map(|it| in_id(it).or(record[fields].get(it)));
                digest(&key.name, values).filter(|_| operation != unless)
            };
            if let Some(value) = value_in("set", Operation::Delete) {
                let event = |kind| KeyEvent { kind, value };
                if key.is_reference {
                    found.needs.push(event(EventKind::Taken));
                } else {
                    found.needs.push(event(EventKind::Freed));
                    found.gives.push(event(EventKind::Taken));
                }
            }
            if let Some(value) = value_in("before", Operation::Insert) {
                let event = |kind| KeyEvent { kind, value };
                if key.is_reference {
                    found.gives.push(event(EventKind::Unreferenced));
                } else {
                    found.needs.push(event(EventKind::Unreferenced));
                    found.gives.push(event(EventKind::Freed));
                }
            }
        }
        found
    }
}

impl Table {
    /// The values of an id's columns.
    fn id(&self, id: &Value) -> Vec<Value> {
        match self.id_columns.len() {
            1 => vec![id.clone()],
            _ => serde_json::from_str(&id_text(id)).unwrap_or_default(),
        }
    }
}

/// `None` if no value is known or one is null, since a key then constrains nothing. Letter case is
/// ignored, as many indexes do.
fn digest<'v>(key: &str, values: impl Iterator<Item = Option<&'v Value>>) -> Option<Digest> {
    let mut texts = Vec::new();
    for value in values {
        if value.is_some_and(Value::is_null) {
            return None;
        }
        texts.push(value.map(|value| id_text(value).to_lowercase()));
    }
    let is_known = texts.iter().any(Option::is_some);
    is_known.then(|| Digest::of_parts(&[key.as_bytes(), Value::from(texts).to_string().as_bytes()]))
}
