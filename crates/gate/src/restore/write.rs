//! What one executed intent did to each of its records.

use ledger::TargetRow;
use payload_views::diff::operation;
use serde_json::{Map, Value};
use types::{Digest, IntentId, Operation};

use super::account::{Account, Report, id_text, records};
use super::chain::Cell;
use super::hints::Hints;

/// An executed intent, with the target's rows from before it.
pub(super) struct Write {
    pub(super) intent: IntentId,
    pub(super) resource: String,
    /// The metadata that the templates of its destination read.
    pub(super) metadata: Map<String, Value>,
    /// Where its records are. Resources that write to the same place have the same text.
    pub(super) location: String,
    /// Whether its destination may drop the fields that a write leaves out.
    pub(super) replaces_records: bool,
    pub(super) order_key: Option<Digest>,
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
    /// All fields that it sent, changed or not, if the target may have replaced the record.
    pub(super) sent: Vec<String>,
    /// What the target then changed by itself.
    pub(super) reactions: Vec<FieldEdit>,
    /// What the target replaced in a row that a rollback inserted, and is still to be restored.
    pub(super) resets: Vec<FieldEdit>,
    /// False if the write may not have reached this record.
    pub(super) is_certain: bool,
}

/// The values of a field around a write; `None` while its record does not exist.
pub(super) struct FieldEdit {
    pub(super) name: String,
    pub(super) before: Option<Cell>,
    pub(super) after: Option<Cell>,
    /// Whether the record names the field in its `set`.
    pub(super) is_set: bool,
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
        // Connectors report the id 7.0 as 7.
        let is_as_reported = id_text(&record["id"]) == row.id;
        let mut edit = Edit {
            id: if is_as_reported { record["id"].clone() } else { row.id.as_str().into() },
            operation,
            fields: Vec::new(),
            sent: if self.replaces_records { self.sent(record) } else { Vec::new() },
            reactions: Vec::new(),
            resets: Vec::new(),
            is_certain: self.report.is_final,
        };
        // A rollback that found its work done has restored nothing. Whoever did that work may be
        // undone in turn.
        match operation {
            Operation::Update => self.add_set(&mut edit, record, row, &read, account),
            _ if account.left.has_record(&row.id) => return None,
            _ if !self.is_selected && account.ignored.has_record(&row.id) => return None,
            Operation::Insert if !read.is_null() => return None,
            Operation::Insert => self.add_set(&mut edit, record, row, &read, account),
            Operation::Delete if read.is_null() => return None,
            Operation::Delete if self.is_selected => edit.fields = deleted(read.as_object()?),
            Operation::Delete => edit.fields = deleted(record["before"].as_object()?),
        }
        edit.add_generated(record, &row.id, account);
        let is_empty = edit.fields.is_empty() && edit.reactions.is_empty();
        (operation != Operation::Update || !is_empty).then_some(edit)
    }

    fn sent(&self, record: &Value) -> Vec<String> {
        let resent = self.is_rollback.then(|| Hints::from_record(record).resent);
        let set = record["set"].as_object().into_iter().flat_map(Map::keys).cloned();
        set.chain(resent.into_iter().flatten()).collect()
    }

    fn add_set(
        &self,
        edit: &mut Edit,
        record: &Value,
        row: &TargetRow,
        read: &Value,
        account: &Account,
    ) {
        let (id, is_insert) = (id_text(&edit.id), edit.operation == Operation::Insert);
        let hints = if self.is_rollback { Hints::from_record(record) } else { Hints::default() };
        // The report is newer than the preview, but it can be lost, and its lists can be cut off.
        let is_settled = account.is_exact && account.literals.is_empty();
        let literals = row.literals.as_deref().filter(|_| !is_settled);
        let literals: Value =
            literals.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
        for (name, sent) in record["set"].as_object().into_iter().flatten() {
            let sent = Cell::new(sent, hints.literals.get(name).map(String::as_str));
            let kept_as = account.kept_as.get(&id, name);
            let stored = kept_as.map_or_else(|| sent.clone(), |value| Cell::new(value, None));
            let literal = account.literals.get(&id, name).unwrap_or(&literals[name]).as_str();
            let previewed = read.get(name).map(|value| Cell::new(value, literal));
            let needs_nothing = if self.is_selected { &stored } else { &sent };
            if previewed.as_ref() == Some(needs_nothing)
                || account.left.has(&id, name)
                || account.ignored.has(&id, name)
            {
                continue;
            }
            // A rollback replaces only the values that it names, whatever its preview showed.
            let named = record["before"].get(name).filter(|_| self.is_rollback);
            let before = named.map(|value| Cell::new(value, literal)).or(previewed);
            if before.is_none() && !is_insert {
                continue;
            }
            let field = |before: Option<Cell>, after: Cell| FieldEdit {
                name: name.clone(),
                before,
                after: Some(after),
                is_set: true,
            };
            if self.is_selected || kept_as.is_none() {
                edit.fields.push(field(before, stored));
            } else if hints.accepts(record, name, &stored.json, account) {
                edit.fields.push(field(before, sent.clone()));
                edit.reactions.push(field(Some(sent), stored));
            } else if is_insert {
                edit.fields.push(field(before, sent.clone()));
                edit.resets.push(field(Some(sent), stored));
            } else {
                edit.reactions.push(field(before, stored));
            }
        }
    }
}

impl Edit {
    /// Adds what the target stored in fields that the write did not set.
    fn add_generated(&mut self, record: &Value, id: &str, account: &Account) {
        let field = |name: &String, before: Option<&Value>, otherwise: &Value| FieldEdit {
            name: name.clone(),
            before: before.map(|value| Cell::new(value, None)),
            after: Some(Cell::new(account.generated.get(id, name).unwrap_or(otherwise), None)),
            is_set: false,
        };
        if self.operation == Operation::Insert {
            let unset = account.defaults.iter().filter(|one| record["set"].get(one.0).is_none());
            self.fields.extend(unset.map(|(name, value)| field(name, None, value)));
        }
        let replaced = account.replaced.record(id).into_iter().flatten();
        self.reactions.extend(replaced.map(|(name, value)| field(name, Some(value), value)));
    }
}

fn deleted(row: &Map<String, Value>) -> Vec<FieldEdit> {
    let edit = |(name, value): (&String, &Value)| FieldEdit {
        name: name.clone(),
        before: Some(Cell::new(value, None)),
        after: None,
        is_set: false,
    };
    row.iter().map(edit).collect()
}
