//! The net change of each record, from writes in the order of their execution. Pure.
//!
//! If a write found another value than the write before it had left, somebody else has edited the
//! field in between. That begins a new layer. Only the newest layer with something to restore is
//! undone, so a repeat reaches the writes beneath, in case that edit has been undone too.
//! Invariant: no change spans such an edit.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};
use types::{Digest, IntentId, Operation};

use super::account::id_text;
use super::aliases::{Aliases, Overlap};
use super::chain::Chain;
use super::hints::{Hints, Remainder};
use super::write::{Edit, FieldEdit, Write};
use crate::intents::labels::record_id;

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
    /// The `order_by` key of the newest of them.
    pub order_key: Option<Digest>,
    /// How many changes through other resources may reach the same record, and must run first.
    pub round: usize,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RecordKey<'w> {
    location: &'w str,
    id: String,
}

/// Newer writes come first, and the records of one write keep their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    write: Reverse<usize>,
    record: usize,
}

/// Consecutive writes of a record, between which no alias of their resource may have written it.
struct Stretch<'w> {
    overlap: Overlap,
    /// How often the writes within that overlap had changed their location before it.
    number: usize,
    layers: Vec<Timeline<'w>>,
}

/// One record, since somebody else last inserted or deleted it.
struct Timeline<'w> {
    id: Value,
    /// The write that last inserted or deleted it, or else the first one.
    write: &'w Write,
    rank: Rank,
    writes: Vec<IntentId>,
    order_key: Option<Digest>,
    existed: bool,
    exists: bool,
    /// Its deletes that were not rolled back.
    deletes: u32,
    /// The layers of each field, oldest first.
    fields: BTreeMap<String, Vec<Chain<'w>>>,
    /// See [`Edit::sent`].
    sent: BTreeSet<String>,
    /// Whether an older timeline of the record has something to restore.
    covers_another: bool,
}

/// The JSON texts of the values that are to be restored, by field.
type Wanted<'t> = BTreeMap<&'t str, BTreeSet<String>>;

/// The changes that undo `writes`, newest first.
pub(super) fn net_changes<'w>(
    writes: impl Iterator<Item = &'w Write>,
    aliases: &Aliases,
) -> Vec<NetChange> {
    let stretches = stretches(writes, aliases);
    let mut open: Vec<_> = stretches.iter().filter_map(|one| Some((one, one.open()?))).collect();
    open.sort_by_key(|(stretch, _)| (stretch.overlap.clone(), Reverse(stretch.number)));
    let mut timelines = Vec::new();
    for overlapping in open.chunk_by(|one, other| one.0.overlap == other.0.overlap) {
        let rounds = overlapping.chunk_by(|one, other| one.0.number == other.0.number);
        for (round, alike) in rounds.enumerate() {
            timelines.extend(alike.iter().map(|(_, timeline)| (round, *timeline)));
        }
    }
    timelines.sort_by_key(|(round, timeline)| (*round, timeline.rank));
    let mut wanted = Wanted::new();
    for (_, timeline) in &timelines {
        for (name, chain) in timeline.chains() {
            wanted.entry(name).or_default().extend(chain.first().map(|one| one.json.to_string()));
        }
    }
    timelines.iter().flat_map(|(round, timeline)| timeline.changes(&wanted, *round)).collect()
}

fn stretches<'w>(writes: impl Iterator<Item = &'w Write>, aliases: &Aliases) -> Vec<Stretch<'w>> {
    let mut records: BTreeMap<RecordKey<'w>, Vec<Stretch<'w>>> = BTreeMap::new();
    let mut newest: BTreeMap<Overlap, (&str, usize)> = BTreeMap::new();
    for (position, write) in writes.enumerate() {
        for (record, edit) in write.edits().into_iter().enumerate() {
            let key = RecordKey::new(write, &edit.id);
            let (overlap, location) = (aliases.overlap(&write.resource, &key.id), key.location);
            let all = records.entry(key).or_default();
            let stretch = if write.is_selected {
                let (last, number) = newest.entry(overlap.clone()).or_insert((location, 0));
                *number += usize::from(*last != location);
                *last = location;
                if all.last().is_none_or(|stretch| stretch.number != *number) {
                    all.push(Stretch { overlap, number: *number, layers: Vec::new() });
                }
                all.last_mut()
            } else {
                // Of several stretches that fit, this is the newest.
                all.iter_mut().max_by_key(|stretch| stretch.is_restored_by(&edit))
            };
            if let Some(stretch) = stretch {
                stretch.apply(write, edit, Rank { write: Reverse(position), record });
            }
        }
    }
    records.into_values().flatten().collect()
}

/// The newest layer that `fits`, if all above it are settled. Those are dropped.
fn uncover<T>(
    layers: &mut Vec<T>,
    is_settled: impl Fn(&T) -> bool,
    fits: impl Fn(&T) -> bool,
) -> Option<&mut T> {
    let index = layers.iter().rposition(|layer| fits(layer) || !is_settled(layer));
    let index = index.filter(|index| fits(&layers[*index]))?;
    layers.truncate(index + 1);
    layers.last_mut()
}

impl<'w> RecordKey<'w> {
    fn new(write: &'w Write, id: &Value) -> Self {
        Self { location: &write.location, id: record_id(&id_text(id)).into_owned() }
    }
}

impl<'w> Stretch<'w> {
    fn apply(&mut self, write: &'w Write, edit: Edit, rank: Rank) {
        match uncover(&mut self.layers, Timeline::is_settled, |known| known.leads_to(&edit)) {
            Some(timeline) if write.is_selected => timeline.add(write, edit, rank),
            Some(timeline) => timeline.rewind(edit),
            None if write.is_selected => {
                let mut timeline = Timeline::new(write, &edit, rank);
                timeline.covers_another = self.open().is_some();
                timeline.add(write, edit, rank);
                self.layers.push(timeline);
            }
            None => {}
        }
    }

    /// The newest layer with something to restore.
    fn open(&self) -> Option<&Timeline<'w>> {
        self.layers.iter().rfind(|timeline| !timeline.is_settled())
    }

    /// Whether the edit of a rollback has replaced what these writes left.
    fn is_restored_by(&self, edit: &Edit) -> bool {
        let Some(timeline) = self.open().filter(|one| one.leads_to(edit)) else { return false };
        if edit.operation != Operation::Update {
            return timeline.operation() == Some(edit.operation);
        }
        timeline.chains().into_iter().any(|(name, chain)| {
            edit.fields.iter().any(|one| one.name == name && chain.ends_with(one.before.as_ref()))
        })
    }
}

impl<'w> Timeline<'w> {
    fn new(write: &'w Write, edit: &Edit, rank: Rank) -> Self {
        let exists = edit.operation != Operation::Insert;
        Self {
            id: edit.id.clone(),
            write,
            rank,
            writes: Vec::new(),
            order_key: None,
            existed: exists,
            exists,
            deletes: 0,
            fields: BTreeMap::new(),
            sent: BTreeSet::new(),
            covers_another: false,
        }
    }

    /// False if somebody else has inserted or deleted the record before this edit.
    fn leads_to(&self, edit: &Edit) -> bool {
        self.exists == (edit.operation != Operation::Insert)
    }

    fn add(&mut self, write: &'w Write, edit: Edit, rank: Rank) {
        // A new row keeps the rank of its insert, so it is deleted after the rows that refer to it.
        if edit.operation != Operation::Update {
            (self.write, self.rank) = (write, rank);
        } else if self.existed {
            self.rank = rank;
        }
        self.writes.push(write.intent);
        self.order_key = write.order_key;
        self.sent.extend(edit.sent);
        self.deletes += u32::from(edit.operation == Operation::Delete);
        self.exists = edit.operation != Operation::Delete;
        for FieldEdit { name, before, after, is_set } in edit.fields {
            let layers = self.fields.entry(name).or_default();
            if let Some(chain) = layers.last_mut() {
                chain.resolve_doubt(before.as_ref());
            }
            if uncover(layers, Chain::is_settled, |one| one.ends_with(before.as_ref())).is_none() {
                layers.push(Chain::new(write));
            }
            let chain = layers.last_mut().expect("a layer was found or added");
            if chain.last().is_none() {
                chain.values.push(before);
            }
            chain.values.push(after);
            chain.write = write;
            chain.is_in_doubt = !edit.is_certain;
            chain.is_set |= is_set;
        }
        self.follow(edit.reactions);
    }

    /// Takes off what an earlier rollback has restored.
    fn rewind(&mut self, edit: Edit) {
        self.exists = edit.operation != Operation::Delete;
        match edit.operation {
            Operation::Insert => self.deletes = self.deletes.saturating_sub(1),
            // It has undone the record's first insert, perhaps one from before these writes.
            Operation::Delete if self.deletes == 0 => {
                self.existed = false;
                self.fields.clear();
            }
            Operation::Delete | Operation::Update => {}
        }
        for field in edit.fields {
            if let Some(chain) = self.chain_before(&field) {
                chain.rewind_to(field.after);
            }
        }
        for field in edit.resets {
            if let Some(chain) = self.chain_before(&field) {
                chain.values.push(field.after);
            }
        }
        self.follow(edit.reactions);
    }

    /// Expects the values that the target has stored by itself, which are nobody's edits.
    fn follow(&mut self, reactions: Vec<FieldEdit>) {
        for field in reactions {
            if let Some(chain) = self.chain_before(&field).filter(|chain| chain.last().is_some()) {
                chain.values.pop();
                chain.values.push(field.after);
            }
        }
    }

    fn chain_before(&mut self, field: &FieldEdit) -> Option<&mut Chain<'w>> {
        let layers = self.fields.get_mut(&field.name)?;
        uncover(layers, Chain::is_settled, |chain| chain.ends_with(field.before.as_ref()))
    }

    /// What restores it. An inserted row stays while somebody else's edit of it is to be restored.
    fn operation(&self) -> Option<Operation> {
        let should_exist = self.existed || self.fields.values().any(|all| open_layer(all) > 0);
        match (should_exist, self.exists) {
            (true, true) => Some(Operation::Update),
            (true, false) => Some(Operation::Insert),
            (false, true) => Some(Operation::Delete),
            (false, false) => None,
        }
    }

    /// The fields to restore or, for a delete, to compare.
    fn chains(&self) -> Vec<(&str, &Chain<'w>)> {
        let is_update = self.operation() == Some(Operation::Update);
        let open = self.fields.iter().map(|(name, all)| (name.as_str(), &all[open_layer(all)]));
        open.filter(|(_, chain)| !is_update || chain.first() != chain.last()).collect()
    }

    fn is_settled(&self) -> bool {
        self.operation().is_none_or(|one| one == Operation::Update && self.chains().is_empty())
    }

    fn remainder(&self) -> Option<Remainder> {
        if !self.existed {
            return Some(Remainder::Row);
        }
        let mut beneath = self.fields.values().flat_map(|all| &all[..open_layer(all)]);
        (self.covers_another || !beneath.all(Chain::is_settled)).then_some(Remainder::Overwritten)
    }

    /// An update is divided among the resources that wrote its fields, since each may be limited
    /// to some columns.
    fn changes(&self, wanted: &Wanted<'_>, round: usize) -> Vec<NetChange> {
        let Some(operation) = self.operation() else { return Vec::new() };
        let change = |write: &Write, chains: &[(&str, &Chain<'_>)]| NetChange {
            resource: write.resource.clone(),
            metadata: write.metadata.clone(),
            record: self.record(operation, chains, wanted),
            writes: self.writes.clone(),
            order_key: self.order_key,
            round,
        };
        let mut chains = self.chains();
        if operation != Operation::Update {
            return vec![change(self.write, &chains)];
        }
        chains.sort_by_key(|(_, chain)| chain.write.resource.clone());
        let parts = chains.chunk_by(|one, other| one.1.write.resource == other.1.write.resource);
        parts.map(|part| change(part[0].1.write, part)).collect()
    }

    fn record(
        &self,
        operation: Operation,
        chains: &[(&str, &Chain<'_>)],
        wanted: &Wanted<'_>,
    ) -> Value {
        let (mut set, mut before) = (Map::new(), Map::new());
        let mut hints = Hints { remainder: self.remainder(), ..Hints::default() };
        for &(name, chain) in chains {
            let Some(first) = chain.first() else { continue };
            set.insert(name.to_owned(), first.json.clone());
            before.extend(chain.last().map(|last| (name.to_owned(), last.json.clone())));
            hints.literals.extend(first.literal.clone().map(|text| (name.to_owned(), text)));
            if operation == Operation::Update {
                hints.generated.extend((!chain.is_set).then(|| name.to_owned()));
                let via = wanted.get(name).and_then(|wanted| spare_value(chain, wanted));
                hints.via.extend(via.map(|value| (name.to_owned(), value)));
            }
        }
        hints.resent.extend(self.sent.iter().filter(|name| !set.contains_key(*name)).cloned());
        let (op, id) = (operation.name(), &self.id);
        let mut record = match operation {
            Operation::Update => json!({ "id": id, "set": set, "before": before }),
            Operation::Insert => json!({ "op": op, "id": id, "set": set }),
            Operation::Delete => return json!({ "op": op, "id": id, "before": before }),
        };
        if hints != Hints::default() {
            record["before"][Hints::MEMBER] = json!(hints);
        }
        record
    }
}

/// The index of the newest layer with something to restore, or else of the oldest.
fn open_layer(layers: &[Chain<'_>]) -> usize {
    layers.iter().rposition(|chain| !chain.is_settled()).unwrap_or(0)
}

/// A value that a field had in between, if another record is to get its present one. A value that
/// no record is to get is preferred.
fn spare_value(chain: &Chain<'_>, wanted: &BTreeSet<String>) -> Option<Value> {
    let is_wanted = |value: &Value| !value.is_null() && wanted.contains(&value.to_string());
    let ends = [chain.first()?, chain.last().filter(|last| is_wanted(&last.json))?];
    let between = chain.values.iter().flatten().filter(|cell| !ends.contains(cell));
    between.min_by_key(|cell| is_wanted(&cell.json)).map(|cell| cell.json.clone())
}
