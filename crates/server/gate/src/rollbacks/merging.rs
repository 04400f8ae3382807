//! What merging the writes of a record would hide from the order of an undo. Pure.
//!
//! Changes come newest first. `single` has one for each write of a record.

use std::collections::{BTreeMap, BTreeSet};

use types::Digest;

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
