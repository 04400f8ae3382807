//! What one executed intent did to each of its records.

use ledger::TargetRow;
use payload_views::diff::{is_same, operation};
use serde_json::{Map, Value};
use types::{IntentId, Operation};

use super::account::{Account, Report, id_text, records};

/// An executed intent, with the target's rows from before it.
pub(super) struct Write {
    pub(super) intent: IntentId,
    pub(super) resource: String,
    /// The metadata that the templates of its destination read.
    pub(super) metadata: Map<String, Value>,
    /// The part of that metadata which says where its records are, as JSON.
    pub(super) location: String,
    pub(super) payload: Vec<u8>,
    pub(super) rows: Vec<TargetRow>,
    pub(super) report: Report,
    pub(super) is_rollback: bool,
    /// False for a rollback that is not to be undone, and only says what was restored already.
    pub(super) is_selected: bool,
}

/// What a write did to one record.
pub(super) struct Edit {
    pub(super) id: Value,
    pub(super) operation: Operation,
    pub(super) fields: Vec<FieldEdit>,
    /// False if the write may not have reached this record.
    pub(super) is_certain: bool,
}

/// The values of a field around a write; `None` while its record does not exist.
pub(super) struct FieldEdit {
    pub(super) name: String,
    pub(super) before: Option<Value>,
    pub(super) after: Option<Value>,
}

impl Write {
    pub(super) fn edits(&self) -> Vec<Edit> {
        let account = Account::new(&self.report);
        if !self.is_selected && !account.is_exact {
            return Vec::new();
        }
        let all = records(&self.payload).into_iter().zip(&self.rows).enumerate();
        let written = all.filter(|(index, _)| account.has_written(*index));
        written.filter_map(|(_, (record, row))| self.edit(&record, row, &account)).collect()
    }

    fn edit(&self, record: &Value, row: &TargetRow, account: &Account) -> Option<Edit> {
        let read = row.before.as_deref().and_then(|text| serde_json::from_str(text).ok());
        let read: Value = read.unwrap_or_default();
        let operation = operation(record);
        let fields = match operation {
            Operation::Update => self.updated(record, &row.id, &read, account),
            _ if account.left.has_record(&row.id) => return None,
            // A rollback found that the row had come back already.
            Operation::Insert if self.is_selected && !read.is_null() => return None,
            Operation::Insert => inserted(record["set"].as_object()?, &row.id, account),
            Operation::Delete if self.is_selected => deleted(read.as_object()?),
            Operation::Delete => deleted(record["before"].as_object()?),
        };
        // Connectors report the id 7.0 as 7.
        let is_as_reported = id_text(&record["id"]) == row.id;
        let id = if is_as_reported { record["id"].clone() } else { row.id.as_str().into() };
        let edit = Edit { id, operation, fields, is_certain: self.report.is_final };
        (operation != Operation::Update || !edit.fields.is_empty()).then_some(edit)
    }

    fn updated(&self, record: &Value, id: &str, read: &Value, account: &Account) -> Vec<FieldEdit> {
        let edit = |(name, sent): (&String, &Value)| {
            let (previewed, kept_as) = (read.get(name), account.kept_as(id, name));
            let after = kept_as.unwrap_or(sent);
            let has_no_effect = if self.is_selected {
                previewed.is_some_and(|value| is_same(value, after))
            } else {
                // An altered value stays open, unless the target generates it anyway.
                kept_as.is_some() && record["before"].get(name).is_some()
            };
            if has_no_effect || account.left.has(id, name) || account.ignored.has(id, name) {
                return None;
            }
            // A rollback replaces only the values that it names, whatever its preview showed.
            let before = record["before"].get(name).filter(|_| self.is_rollback).or(previewed)?;
            let (before, after) = (Some(before.clone()), Some(after.clone()));
            Some(FieldEdit { name: name.clone(), before, after })
        };
        record["set"].as_object().into_iter().flatten().filter_map(edit).collect()
    }
}

fn inserted(set: &Map<String, Value>, id: &str, account: &Account) -> Vec<FieldEdit> {
    let defaults = account.defaults.iter().filter(|(name, _)| !set.contains_key(*name));
    let edit = |(name, sent): (&String, &Value)| {
        let after = account.kept_as(id, name).unwrap_or(sent);
        FieldEdit { name: name.clone(), before: None, after: Some(after.clone()) }
    };
    set.iter().chain(defaults).map(edit).collect()
}

fn deleted(row: &Map<String, Value>) -> Vec<FieldEdit> {
    let edit = |(name, value): (&String, &Value)| FieldEdit {
        name: name.clone(),
        before: Some(value.clone()),
        after: None,
    };
    row.iter().map(edit).collect()
}
