//! Puts the changes of an undo into batches, in the reverse order of their writes. Pure.
//!
//! A change joins the last batch of its resource if it depends on no batch after that one, so many
//! small writes still need few steps.
//! Invariant: a row is deleted only after the batches that restore what later writes deleted or
//! overwrote in its database.

use std::collections::{BTreeMap, BTreeSet};

use payload_views::diff::operation;
use petgraph::algo::kosaraju_scc;
use petgraph::graph::DiGraph;
use petgraph::unionfind::UnionFind;
use serde_json::{Value, json};
use types::{Digest, Operation};

use super::aliases::Overlap;
use super::hints::Hints;
use super::keys::{KeyEvent, Keys, Node};
use super::merging::{detours, is_tangled, linked_records, postpone_copies};
use super::net::Unmerged;
use super::timeline::NetChange;

/// Changes that one rollback can make: their resource, place and `order_by` key are the same.
pub(crate) type Batch = Vec<NetChange>;

/// The batches so far. The maps have indexes of batches.
#[derive(Default)]
struct Schedule {
    batches: Vec<Vec<Node>>,
    /// By route, place and `order_by` key.
    last_alike: BTreeMap<(String, String, Option<Digest>), usize>,
    last_giver: BTreeMap<KeyEvent, usize>,
    /// The last one that inserts or updates, by database.
    last_restoring: BTreeMap<String, usize>,
    /// By overlap and round.
    last_of_round: BTreeMap<(Overlap, usize), usize>,
}

/// Orders the net changes that `changes` returns. Where merging the writes of a record would skip
/// a state that another record needs, the writes of such records are reversed one by one.
pub(super) fn in_order(
    changes: &dyn Fn(Unmerged<'_>) -> Vec<NetChange>,
    keys: &Keys,
) -> Vec<Batch> {
    let nodes = |is_unmerged: Unmerged<'_>| -> Vec<Node> {
        let node =
            |change| Node { keys: keys.dependencies(&change), change, is_of_added_row: false };
        changes(is_unmerged).into_iter().map(node).collect()
    };
    let mut all = nodes(&|_| false);
    if all.iter().any(|node| node.database().is_some()) {
        let single = nodes(&|_| true);
        let mut unmerged = detours(&single, keys);
        if !unmerged.is_empty() || is_tangled(&all) {
            unmerged.extend(linked_records(&single));
            all = nodes(&|record| unmerged.contains(record));
        }
        postpone_copies(&mut all, &single);
    }
    let mut added = BTreeSet::new();
    for node in all.iter_mut().rev() {
        added.extend(node.deletes().then(|| node.change.key.clone()));
        node.is_of_added_row =
            operation(&node.change.record) != Operation::Insert && added.contains(&node.change.key);
    }
    let (mut schedule, mut all) = (Schedule::default(), all.into_iter().peekable());
    while let Some(position) = all.peek().map(|node| node.change.position) {
        let write = std::iter::from_fn(|| all.next_if(|node| node.change.position == position));
        schedule.add_write(write.collect());
    }
    schedule.batches.into_iter().map(tied).collect()
}

impl Schedule {
    /// Adds the changes of one write. Its own deletes wait for its other changes too, unless those
    /// depend on them.
    fn add_write(&mut self, nodes: Vec<Node>) {
        let earliest = nodes.iter().map(|node| self.earliest(node)).max().unwrap_or(0);
        let nodes = sorted(nodes);
        let groups = groups(&nodes);
        let restoring: BTreeSet<usize> =
            nodes.iter().zip(&groups).filter(|(node, _)| !node.deletes()).map(|it| *it.1).collect();
        let (first, second): (Vec<_>, Vec<_>) =
            nodes.into_iter().zip(groups).partition(|(_, group)| restoring.contains(group));
        for part in [first, second] {
            let deletes = part.iter().filter(|(node, _)| node.deletes());
            let databases = deletes.filter_map(|(node, _)| node.database());
            let restored = databases.filter_map(|name| self.last_restoring.get(name)).max();
            let earliest = earliest.max(restored.map_or(0, |batch| batch + 1));
            part.into_iter().for_each(|(node, _)| self.add(node, earliest));
        }
    }

    fn earliest(&self, Node { change, keys, .. }: &Node) -> usize {
        let givers = keys.needs.iter().filter_map(|event| self.last_giver.get(event).copied());
        let previous = change.round.checked_sub(1).map(|round| (change.overlap.clone(), round));
        let previous = previous.and_then(|round| self.last_of_round.get(&round));
        givers.chain(previous.map(|batch| batch + 1)).max().unwrap_or(0)
    }

    fn add(&mut self, node: Node, earliest: usize) {
        let NetChange { route, metadata, order_key, key, overlap, round, .. } = &node.change;
        // The metadata of a table's statements can be combined.
        let place = match node.database() {
            Some(_) => key.location.to_string(),
            None => Value::Object(metadata.clone()).to_string(),
        };
        let kind = (route.clone(), place, *order_key);
        let batch = self.last_alike.get(&kind).copied().filter(|batch| *batch >= earliest);
        let batch = batch.unwrap_or_else(|| {
            self.batches.push(Vec::new());
            self.batches.len() - 1
        });
        self.last_alike.insert(kind, batch);
        raise(&mut self.last_of_round, (overlap.clone(), *round), batch);
        node.keys.gives.iter().for_each(|event| raise(&mut self.last_giver, *event, batch));
        if let Some(database) = node.database().filter(|_| !node.deletes()) {
            raise(&mut self.last_restoring, database.to_owned(), batch);
        }
        self.batches[batch].push(node);
    }
}

fn raise<K: Ord>(map: &mut BTreeMap<K, usize>, key: K, batch: usize) {
    map.entry(key).and_modify(|last| *last = batch.max(*last)).or_insert(batch);
}

/// The changes of one write, each after those that it depends on. Cycles stay together.
fn sorted(nodes: Vec<Node>) -> Vec<Node> {
    let given: BTreeSet<_> = nodes.iter().flat_map(|node| &node.keys.gives).collect();
    let needs = nodes.iter().flat_map(|node| &node.keys.needs).filter(|it| given.contains(it));
    let mut graph = DiGraph::<Option<usize>, ()>::new();
    let mut events = BTreeMap::new();
    for event in needs {
        events.entry(*event).or_insert_with(|| graph.add_node(None));
    }
    if events.is_empty() {
        return nodes;
    }
    for (at, Node { keys, .. }) in nodes.iter().enumerate() {
        let node = graph.add_node(Some(at));
        graph.extend_with_edges(keys.needs.iter().filter_map(|it| Some((node, *events.get(it)?))));
        graph.extend_with_edges(keys.gives.iter().filter_map(|it| Some((*events.get(it)?, node))));
    }
    let mut nodes: Vec<_> = nodes.into_iter().map(Some).collect();
    // A component comes after those to which its edges lead.
    let order = kosaraju_scc(&graph).into_iter().flatten().filter_map(|node| graph[node]);
    order.filter_map(|at| nodes[at].take()).collect()
}

/// For each change, a number that it shares with those that belong in its transaction: changes of
/// one write that depend on each other, and that of an added row with one that takes a value
/// over from it.
fn groups(nodes: &[Node]) -> Vec<usize> {
    // The givers and the takers of an event, within one write or else across writes.
    let mut meetings: BTreeMap<(KeyEvent, Option<usize>), [Vec<usize>; 2]> = BTreeMap::new();
    for (at, node) in nodes.iter().enumerate() {
        let sides =
            [(&node.keys.gives, node.is_of_added_row), (&node.keys.needs, !node.is_of_added_row)];
        for (side, (events, may_cross)) in sides.into_iter().enumerate() {
            let scopes = [Some(node.change.position)].into_iter().chain(may_cross.then_some(None));
            for scope in scopes {
                for event in events {
                    meetings.entry((*event, scope)).or_default()[side].push(at);
                }
            }
        }
    }
    let mut groups = UnionFind::new(nodes.len());
    for [givers, takers] in meetings.values().filter(|sides| !sides.iter().any(Vec::is_empty)) {
        givers.iter().chain(takers).for_each(|at| _ = groups.union(givers[0], *at));
    }
    groups.into_labeling()
}

/// Marks the changes that belong in one transaction, and those that replace each other.
fn tied(nodes: Vec<Node>) -> Batch {
    let groups = groups(&nodes);
    let ends: BTreeMap<usize, usize> = groups.iter().copied().zip(0..).collect();
    let kinds: BTreeSet<_> =
        groups.iter().zip(&nodes).map(|(at, it)| (*at, it.is_of_added_row)).collect();
    let (mut batch, mut end) = (Vec::new(), None);
    for (at, (Node { mut change, is_of_added_row, .. }, group)) in
        nodes.into_iter().zip(&groups).enumerate()
    {
        change.is_tied = end >= Some(at);
        end = end.max(Some(ends[group]));
        if kinds.contains(&(*group, true)) && kinds.contains(&(*group, false)) {
            let hints = Hints {
                exchange: Some(*group),
                gives_way: is_of_added_row,
                ..Hints::from_record(&change.record)
            };
            change.record["before"][Hints::MEMBER] = json!(hints);
        }
        batch.push(change);
    }
    batch
}
