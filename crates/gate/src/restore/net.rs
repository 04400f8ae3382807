//! The net change of each record, from writes in the order of their execution. Pure.
//!
//! If a write found another value than the write before it had left, somebody else has edited the
//! field in between. Invariant: nothing is restored to a state from before such an edit.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use payload_views::diff::is_same;
use serde_json::{Map, Value, json};
use types::uuid::is_uuid_with_letters;
use types::{IntentId, Operation};

use super::account::id_text;
use super::write::{Edit, FieldEdit, Write};

/// What restores one record.
#[derive(Debug, Clone, PartialEq)]
pub struct NetChange {
    /// The resource that was written to.
    pub resource: String,
    /// The metadata that the destination's templates read, which the rollback must have too.
    pub metadata: Map<String, Value>,
    /// An entry of a rollback's `records`. Its `set` has the values to restore, and its `before`
    /// those that the target must still have.
    pub record: Value,
    /// The intents that wrote the record, oldest first. There is at least one.
    pub writes: Vec<IntentId>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RecordKey<'w> {
    resource: &'w str,
    location: &'w str,
    id: String,
}

/// Newer writes come first, and the records of one write keep their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    write: Reverse<usize>,
    record: usize,
}

/// One record, since somebody else last inserted or deleted it.
struct Timeline<'w> {
    id: Value,
    first: &'w Write,
    rank: Rank,
    writes: Vec<IntentId>,
    /// Whether it existed before the writes, or somebody else has edited it between them.
    should_exist: bool,
    exists: bool,
    /// Its deletes that were not rolled back.
    deletes: u32,
    fields: BTreeMap<String, Chain>,
}

/// The values of one field since somebody else last changed it, oldest first. `None` stands for a
/// record that does not exist, or for a value that the target generated.
#[derive(Default)]
struct Chain {
    values: Vec<Option<Value>>,
    /// The indexes of the values that a write only found, and none left.
    found: Vec<usize>,
    /// Whether the last value may never have been written.
    is_in_doubt: bool,
}

/// The changes that undo `writes`, newest first.
pub(super) fn net_changes<'w>(writes: impl Iterator<Item = &'w Write>) -> Vec<NetChange> {
    let mut timelines: BTreeMap<RecordKey<'w>, Timeline<'w>> = BTreeMap::new();
    for (number, write) in writes.enumerate() {
        for (record, edit) in write.edits().into_iter().enumerate() {
            let key = RecordKey::new(write, &edit.id);
            let rank = Rank { write: Reverse(number), record };
            if write.is_selected {
                let known = timelines.remove(&key).filter(|known| known.leads_to(&edit));
                let mut timeline = known.unwrap_or_else(|| Timeline::new(write, &edit, rank));
                timeline.add(write.intent, edit, rank);
                timelines.insert(key, timeline);
            } else if let Some(timeline) = timelines.get_mut(&key) {
                timeline.rewind(edit);
            }
        }
    }
    let mut timelines: Vec<_> = timelines.into_values().collect();
    timelines.sort_by_key(|timeline| timeline.rank);
    timelines.into_iter().filter_map(Timeline::into_change).collect()
}

impl<'w> RecordKey<'w> {
    fn new(write: &'w Write, id: &Value) -> Self {
        let mut id = id_text(id);
        if is_uuid_with_letters(&id) {
            id.make_ascii_lowercase();
        }
        Self { resource: &write.resource, location: &write.location, id }
    }
}

impl<'w> Timeline<'w> {
    fn new(first: &'w Write, edit: &Edit, rank: Rank) -> Self {
        let exists = edit.operation != Operation::Insert;
        Self {
            id: edit.id.clone(),
            first,
            rank,
            writes: Vec::new(),
            should_exist: exists,
            exists,
            deletes: 0,
            fields: BTreeMap::new(),
        }
    }

    /// False if somebody else has inserted or deleted the record before this edit.
    fn leads_to(&self, edit: &Edit) -> bool {
        self.exists == (edit.operation != Operation::Insert)
    }

    fn add(&mut self, intent: IntentId, edit: Edit, rank: Rank) {
        // A new row keeps the rank of its insert, so it is deleted after the rows that refer to it.
        if self.should_exist || edit.operation != Operation::Update {
            self.rank = rank;
        }
        self.writes.push(intent);
        self.deletes += u32::from(edit.operation == Operation::Delete);
        self.exists = edit.operation != Operation::Delete;
        for FieldEdit { name, before, after } in edit.fields {
            let chain = self.fields.entry(name).or_default();
            self.should_exist |= !chain.continue_from(before);
            chain.values.push(after);
            chain.is_in_doubt = !edit.is_certain;
        }
    }

    /// Takes off what an earlier rollback has restored.
    fn rewind(&mut self, edit: Edit) {
        if !self.leads_to(&edit) {
            return;
        }
        self.exists = edit.operation != Operation::Delete;
        match edit.operation {
            Operation::Insert => self.deletes = self.deletes.saturating_sub(1),
            // It has undone the record's first insert, perhaps one from before these writes.
            Operation::Delete if self.deletes == 0 => self.should_exist = false,
            Operation::Delete | Operation::Update => {}
        }
        for FieldEdit { name, before, after } in edit.fields {
            let chain = self.fields.get_mut(&name);
            if let Some(chain) = chain.filter(|chain| chain.ends_with(before.as_ref())) {
                chain.rewind_to(after.as_ref());
            }
        }
    }

    fn into_change(self) -> Option<NetChange> {
        let operation = match (self.should_exist, self.exists) {
            (true, true) => Operation::Update,
            (true, false) => Operation::Insert,
            (false, true) => Operation::Delete,
            (false, false) => return None,
        };
        let (mut set, mut before) = (Map::new(), Map::new());
        for (name, chain) in &self.fields {
            let (first, last) = (chain.values.iter().flatten().next(), chain.last());
            if operation != Operation::Update || !is_equal(first, last) {
                set.extend(first.map(|value| (name.clone(), value.clone())));
                before.extend(last.map(|value| (name.clone(), value.clone())));
            }
        }
        let (op, id) = (operation.name(), self.id);
        let record = match operation {
            Operation::Update if set.is_empty() => return None,
            Operation::Update => json!({ "id": id, "set": set, "before": before }),
            Operation::Insert => json!({ "op": op, "id": id, "set": set }),
            Operation::Delete => json!({ "op": op, "id": id, "before": before }),
        };
        let (resource, metadata) = (self.first.resource.clone(), self.first.metadata.clone());
        Some(NetChange { resource, metadata, record, writes: self.writes })
    }
}

impl Chain {
    fn last(&self) -> Option<&Value> {
        self.values.last()?.as_ref()
    }

    /// Whether a write can have found this value without an edit by somebody else.
    fn ends_with(&self, found: Option<&Value>) -> bool {
        self.last().zip(found).is_none_or(|(last, found)| is_same(last, found))
    }

    /// Notes the value that a write has found. Returns false if that is somebody else's.
    fn continue_from(&mut self, found: Option<Value>) -> bool {
        if self.is_in_doubt && !self.ends_with(found.as_ref()) {
            self.values.pop();
        }
        let is_unbroken = self.ends_with(found.as_ref());
        if !is_unbroken {
            self.truncate(0);
        }
        if self.last().is_none() {
            self.found.push(self.values.len());
            self.values.push(found);
        }
        is_unbroken
    }

    /// Returns to the state before the write that replaced `restored`. A value that is not in the
    /// chain is older than all of it, so nothing is left to restore.
    fn rewind_to(&mut self, restored: Option<&Value>) {
        let length = match self.values.iter().rposition(|old| is_equal(old.as_ref(), restored)) {
            // A value that no write has set may be a trigger's, so it is not expected to last.
            Some(index) if self.found.contains(&index) => index,
            Some(index) => index + 1,
            None => 0,
        };
        self.truncate(length);
    }

    fn truncate(&mut self, length: usize) {
        self.values.truncate(length);
        self.found.retain(|index| *index < length);
        self.is_in_doubt = false;
    }
}

fn is_equal(one: Option<&Value>, other: Option<&Value>) -> bool {
    one.zip(other).map_or(one == other, |(one, other)| is_same(one, other))
}
