//! What merging the writes of a record would hide from the order of an undo. Pure.
//!
//! Changes come newest first. `single` has one for each write of a record.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use payload_views::diff::operation;
use types::{Digest, Operation};

use super::keys::{Keys, Node};
use super::timeline::RecordKey;

/// Whether a change needs what only the reversal of an earlier write gives.
pub(super) fn is_tangled(newest_first: &[Node]) -> bool {
    let mut given = BTreeSet::new();
    let writes = newest_first.chunk_by(|one, other| one.change.position == other.change.position);
    writes.rev().any(|write| {
        let is_late = write.iter().flat_map(|node| &node.keys.needs).any(|it| given.contains(it));
        given.extend(write.iter().flat_map(|node| node.keys.gives.iter().copied()));
        is_late
    })
}

/// The records that share a value of a key with another record, where one of them depends on it.
pub(super) fn linked_records(nodes: &[Node]) -> BTreeSet<RecordKey> {
    let given: BTreeSet<_> = nodes.iter().flat_map(|node| &node.keys.gives).collect();
    let needs = nodes.iter().flat_map(|node| &node.keys.needs);
    let mut sharers: BTreeMap<Digest, BTreeSet<&RecordKey>> =
        needs.filter(|it| given.contains(it)).map(|it| (it.value, BTreeSet::new())).collect();
    for node in nodes {
        for event in node.keys.needs.iter().chain(&node.keys.gives) {
            sharers.entry(event.value).and_modify(|records| _ = records.insert(&node.change.key));
        }
    }
    sharers.into_values().filter(|records| records.len() > 1).flatten().cloned().collect()
}

/// The records that may have made way for another: a contested column of theirs was updated both
/// before and after that of another record.
pub(super) fn detours(single: &[Node], keys: &Keys) -> BTreeSet<RecordKey> {
    let changes = single.iter().map(|node| &node.change).filter(|change| keys.is_contested(change));
    let (mut last, mut seen, mut found) = (BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
    for key in changes.map(|change| &change.key) {
        let follows_another = last.insert(&key.location, key) != Some(key);
        if !seen.insert(key) && follows_another {
            found.insert(key.clone());
        }
    }
    found
}

/// A staging row has no change, although its deletion may have left other rows as the last copy.
/// So the rows that were added while it existed are deleted only where it would be, unless a change
/// in between depends on that.
pub(super) fn postpone_copies(merged: &mut [Node], single: &[Node]) {
    let mut stagings = stagings(merged, single).into_iter().peekable();
    // By database, the first and the last position of stagings that overlap.
    let mut periods: BTreeMap<String, (usize, usize)> = BTreeMap::new();
    let (mut needed_at, mut overlaps) = (BTreeMap::new(), BTreeSet::new());
    for node in merged.iter_mut().rev() {
        let position = node.change.position;
        while let Some((start, end, database)) = stagings.next_if(|it| it.0 < position) {
            let period = periods.entry(database).or_insert((start, end));
            *period = if start <= period.1 { (period.0, end.max(period.1)) } else { (start, end) };
        }
        let is_oldest = overlaps.insert(node.change.overlap.clone());
        let is_needed = |start| node.keys.gives.iter().any(|it| needed_at.get(it) >= Some(&start));
        match node.database().and_then(|name| periods.get(name)) {
            Some(&(start, end))
                if node.deletes() && position <= end && is_oldest && !is_needed(start) =>
            {
                node.change.origin = start;
            }
            _ => needed_at.extend(node.keys.needs.iter().map(|event| (*event, position))),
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
