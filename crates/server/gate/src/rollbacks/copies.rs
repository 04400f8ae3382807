//! Finds the changes of an undo that may remove the last copy of a deleted row. Pure.
//!
//! Changes come newest first. `single` has one for each write of a record.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use payload_views::diff::operation;
use serde_json::Value;
use types::{Digest, Operation};

use super::account::id_text;
use super::hints::{Hints, is_blank};
use super::keys::{KeyEvent, Node};
use super::order::{groups, raise};
use super::timeline::RecordKey;

/// The values of a deleted row that a record restores, or those that any other record removes.
/// Equal values in one database have equal digests.
pub(crate) fn copyable_values(database: &str, record: &Value) -> Vec<Digest> {
    let side = if operation(record) == Operation::Insert { "set" } else { "before" };
    let fields = record[side].as_object().into_iter().flatten();
    fields
        .filter(|(name, value)| *name != Hints::MEMBER && !is_blank(value) && !value.is_boolean())
        .map(|(_, value)| Digest::of_parts(&[database.as_bytes(), id_text(value).as_bytes()]))
        .collect()
}

/// The records that got a value of a row before it was deleted, and were written again afterwards.
/// Their merged change would remove that value before the row is back.
pub(super) fn rewritten_copies(single: &[Node]) -> BTreeSet<RecordKey> {
    let (mut newest, mut deleted_at) = (BTreeMap::new(), BTreeMap::new());
    let mut found = BTreeSet::new();
    for node in single {
        let change = &node.change;
        let last = *newest.entry(&change.key).or_insert(change.position);
        let is_between = |value: &Digest| deleted_at.get(value).is_some_and(|at| *at < last);
        match operation(&change.record) {
            Operation::Insert => {
                deleted_at.extend(node.values().into_iter().map(|value| (value, change.position)));
            }
            Operation::Update if last > change.position && node.values().iter().any(is_between) => {
                found.insert(change.key.clone());
            }
            Operation::Update | Operation::Delete => {}
        }
    }
    found
}

/// Moves the deletes of added rows behind earlier deletions of which they may be the last copy, as
/// far as no change in between depends on them.
///
/// A staging row has no change of its own, so the rows that were added while it existed go where it
/// would be deleted. Rows that repeat a value of a deleted row go after that row has returned.
pub(super) fn postpone_copies(merged: &mut [Node], single: &[Node]) {
    let mut stagings = stagings(merged, single).into_iter().peekable();
    // By database, the first and the last position of stagings that overlap.
    let mut periods: BTreeMap<String, (usize, usize)> = BTreeMap::new();
    // The lowest position to which a change that gives an event can move.
    let mut floors: BTreeMap<KeyEvent, usize> = BTreeMap::new();
    let (mut deleted_at, mut overlaps) = (BTreeMap::new(), BTreeSet::new());
    for write in
        merged.chunk_by_mut(|one, other| one.change.position == other.change.position).rev()
    {
        let position = write[0].change.position;
        while let Some((start, end, database)) = stagings.next_if(|it| it.0 < position) {
            let period = periods.entry(database).or_insert((start, end));
            *period = if start <= period.1 { (period.0, end.max(period.1)) } else { (start, end) };
        }
        // Rows that depend on each other move together.
        let (mut movable, mut others) = (BTreeMap::<_, Vec<_>>::new(), Vec::new());
        for (group, node) in groups(write).into_iter().zip(write).rev() {
            if overlaps.insert(node.change.overlap.clone()) && node.deletes() {
                movable.entry(group).or_default().push(node);
            } else {
                floors.extend(node.keys.needs.iter().map(|event| (*event, position + 1)));
                others.push(node);
            }
        }
        for deletes in movable.into_values() {
            let staged = deletes.iter().filter_map(|node| periods.get(node.database()?));
            let staged = staged.filter(|(_, end)| position <= *end).map(|(start, _)| *start);
            let values = deletes.iter().flat_map(|node| node.values());
            let originals = values.filter_map(|value| deleted_at.get(&value).copied());
            let gives = deletes.iter().flat_map(|node| &node.keys.gives);
            let floor = gives.filter_map(|event| floors.get(event).copied()).max().unwrap_or(0);
            let origin = staged.chain(originals).filter(|at| *at >= floor).min();
            for node in deletes {
                node.change.origin = origin.unwrap_or(position);
                for event in &node.keys.needs {
                    raise(&mut floors, *event, origin.unwrap_or(position + 1));
                }
            }
        }
        for value in others.iter().filter(|node| node.inserts()).flat_map(|node| node.values()) {
            deleted_at.entry(value).or_insert(position);
        }
    }
    merged.sort_by_key(|Node { change, .. }| {
        (Reverse(change.origin), change.origin < change.position)
    });
}

/// When each staging row was added and deleted, and its database, in ascending order.
fn stagings(merged: &[Node], single: &[Node]) -> BTreeSet<(usize, usize, String)> {
    let changed: BTreeSet<&RecordKey> = merged.iter().map(|node| &node.change.key).collect();
    let (mut ends, mut found) = (BTreeMap::new(), BTreeSet::new());
    for node in single.iter().filter(|node| !changed.contains(&node.change.key)) {
        let change = &node.change;
        match (operation(&change.record), node.database()) {
            (Operation::Insert, _) => _ = ends.insert(&change.key, change.position),
            (Operation::Delete, Some(database)) => {
                let end = ends.remove(&change.key);
                found.extend(end.map(|end| (change.position, end, database.to_owned())));
            }
            _ => {}
        }
    }
    found
}
