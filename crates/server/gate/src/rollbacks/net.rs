//! The net change of each record, from writes in the order of their execution. Pure.
//!
//! If a write found another value than the write before it had left, somebody else has edited the
//! field in between. That begins a new layer. Only the newest layer with something to restore is
//! undone, so a repeat reaches the writes beneath, in case that edit has been undone too.
//! Invariant: no change spans such an edit.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use types::Operation;

use super::account::id_text;
use super::aliases::{Aliases, Overlap};
use super::edit::Edit;
use super::timeline::{NetChange, Rank, Timeline, Wanted, uncover};
use super::write::{Role, Write};
use crate::intents::labels::record_id;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RecordKey<'w> {
    location: &'w str,
    id: String,
}

/// Consecutive writes of a record, between which no alias of their resource may have written it.
struct Stretch<'w> {
    overlap: Overlap,
    /// How often the writes within that overlap had changed their location before it.
    number: usize,
    layers: Vec<Timeline<'w>>,
}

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
    let mut locations: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (position, write) in writes.enumerate() {
        let storages = write.place.storages.iter().map(String::as_str);
        if write.role == Role::Other {
            let alike: BTreeSet<_> =
                storages.filter_map(|one| locations.get(one)).flatten().collect();
            for touch in write.touches() {
                for location in &alike {
                    let key = RecordKey { location, id: record_id(&touch.id).into_owned() };
                    let all = records.get_mut(&key).into_iter().flatten();
                    all.flat_map(|one| &mut one.layers).for_each(|one| one.supersede(&touch));
                }
            }
            continue;
        }
        for storage in storages {
            locations.entry(storage).or_default().insert(&write.place.location);
        }
        for (record, edit) in write.edits().into_iter().enumerate() {
            let key = RecordKey::new(write, &edit.id);
            let (overlap, location) = (aliases.overlap(&write.place.route, &key.id), key.location);
            let all = records.entry(key).or_default();
            let stretch = if write.is_selected() {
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

impl<'w> RecordKey<'w> {
    fn new(write: &'w Write, id: &Value) -> Self {
        Self { location: &write.place.location, id: record_id(&id_text(id)).into_owned() }
    }
}

impl<'w> Stretch<'w> {
    fn apply(&mut self, write: &'w Write, edit: Edit, rank: Rank) {
        match uncover(&mut self.layers, Timeline::is_settled, |known| known.leads_to(&edit)) {
            Some(timeline) if write.is_selected() => timeline.add(write, edit, rank),
            Some(timeline) => timeline.rewind(edit),
            None if write.is_selected() => {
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
