//! The stored audit tree: damage to any part of it is found by a pass of the scrubber, and is never
//! returned.

use std::sync::OnceLock;

use ledger::forms::audit::{
    Checkpoint, CheckpointRow, EndorseKey, KeepCheckpoint, ProofError, SigningKey, origin,
};
use ledger::forms::table::{self, Meta, Table};
use ledger::forms::{Command, Reply};
use ledger::query::{self, MapState, Scrub, TreeFault};
use proptest::prelude::*;
use proptest::sample::Index;
use types::codec::{decode, encode};
use types::*;

use crate::support::Node;

/// Two full tiles, and a part of the next one.
const LEAVES: usize = 600;

/// A tree with its signed head.
fn signed() -> &'static MapState {
    static STATE: OnceLock<MapState> = OnceLock::new();
    STATE.get_or_init(|| {
        let mut node = Node::new();
        for number in 0..LEAVES {
            node.register(&format!("agent-{number}"), Role::Agent, None);
        }
        sign(&mut node);
        node.state
    })
}

/// Signs the head, as the leader does.
fn sign(node: &mut Node) {
    let key = SigningKey::of_seed(&[7; 32]);
    let endorse = EndorseKey { public: key.public() };
    assert_eq!(node.send(None, Command::EndorseKey(endorse)), Reply::Done);
    let cluster = query::cluster(&node.state).unwrap().unwrap();
    let (size, root) = query::tree(&node.state).unwrap();
    let text = Checkpoint { origin: origin(&cluster), size, root: root.0 }.text();
    let keep = KeepCheckpoint { size, root, signature: key.sign(&text) };
    assert_eq!(node.send(None, Command::KeepCheckpoint(Box::new(keep))), Reply::Done);
}

fn head(state: &MapState) -> CheckpointRow {
    query::checkpoint(state).unwrap().expect("it is signed")
}

/// Reads the whole tree.
fn scrubbed(state: &MapState) -> Result<(), TreeFault> {
    let mut round = Scrub::begin(state, 0)?.expect("it is signed");
    while !round.read_on(state, 10_000)? {}
    Ok(())
}

/// What is returned; nothing if it is damaged.
fn given<T>(answer: Result<T, TreeFault>) -> Option<T> {
    match answer {
        Ok(answer) => Some(answer),
        Err(TreeFault::Damaged(_)) => None,
        Err(other) => panic!("{other}"),
    }
}

fn proven<T>(answer: Result<T, ProofError<TreeFault>>) -> Option<T> {
    given(answer.map_err(|error| match error {
        ProofError::Nodes(fault) => fault,
        other => panic!("{other}"),
    }))
}

/// The queries of outsiders, and their results. They cover the complete tree.
fn answers(state: &MapState) -> Vec<Option<Vec<u8>>> {
    let size = head(state).size;
    let mut all = vec![given(query::root_at(state, 300)).map(|root| root.0.to_vec())];
    for (leaf, of) in [(0, size), (7, size), (256, size), (size - 1, size), (7, 300), (299, 300)] {
        let leaf = proven(query::proven_leaf(state, leaf, of));
        all.push(leaf.map(|leaf| [leaf.bytes, leaf.proof.concat()].concat()));
    }
    for (old, new) in [(1, size), (256, size), (300, size), (7, 300)] {
        all.push(proven(query::consistency_proof(state, old, new)).map(|proof| proof.concat()));
    }
    for (level, from, count) in [(0, 0, 256), (0, 256, 256), (0, 512, 9), (8, 0, 2), (8, 1, 1)] {
        let tile = given(query::tree_hashes(state, level, from, count));
        all.push(tile.map(|hashes| hashes.concat()));
    }
    for (from, to) in [(0, size), (200, 300), (size, size)] {
        let leaves = given(query::tree_leaves(state, from, to));
        all.push(leaves.map(|(before, leaves)| [before.encode(), leaves.concat()].concat()));
    }
    let part = given(query::stretch(state, &[NamespaceId::DEFAULT], 200..300, usize::MAX));
    all.push(part.map(|(_, leaves)| leaves.iter().flat_map(|leaf| leaf.hash).collect()));
    all
}

#[test]
fn what_is_whole_is_given() {
    let size = head(signed()).size;
    assert!(size > LEAVES as u64);
    assert_eq!(scrubbed(signed()), Ok(()));
    assert!(answers(signed()).iter().all(Option::is_some));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// A changed bit in any row is detected.
    #[test]
    fn what_is_damaged_is_found_and_never_given(place in any::<Index>(), bit in any::<Index>()) {
        let good = signed();
        let is_of_tree = |key: &Vec<u8>| {
            [Table::Leaves as u8, Table::TreeNodes as u8].contains(&key[4])
        };
        let keys: Vec<&Vec<u8>> = good.0.keys().filter(|key| is_of_tree(key)).collect();
        let key = *place.get(&keys);
        let mut bad = good.clone();
        let row = bad.0.get_mut(key).expect("it is there");
        let bit = bit.index(row.len() * 8);
        row[bit / 8] ^= 1 << (bit % 8);
        let found = scrubbed(&bad);
        prop_assert!(matches!(found, Err(TreeFault::Damaged(_))), "{found:?}");
        let pairs: Vec<_> = answers(good).into_iter().zip(answers(&bad)).collect();
        prop_assert!(pairs.iter().all(|(good, bad)| bad.is_none() || bad == good));
        prop_assert!(pairs.iter().any(|(_, bad)| bad.is_none()));
    }
}

#[test]
fn a_round_continues_where_it_was() {
    let (state, size) = (signed(), head(signed()).size);
    let mut round = Scrub::begin(state, 0).unwrap().expect("it is signed");
    let mut last = 0;
    while !round.read_on(state, 4_096).unwrap() {
        assert!((last + 1..size).contains(&round.leaves()), "{last} {}", round.leaves());
        last = round.leaves();
    }
    assert!(last > 0 && round.leaves() == size, "in several steps, to the end");
    for before in [1, 255, 256, 599] {
        let mut round = Scrub::begin(state, before).unwrap().expect("it is signed");
        assert_eq!(round.leaves(), before);
        assert_eq!(round.read_on(state, usize::MAX), Ok(true), "{before}");
    }
    let again = Scrub::begin(state, size).unwrap().expect("it is signed");
    assert_eq!(again.leaves(), 0, "the previous pass was complete");
    assert!(Scrub::begin(&Node::new().state, 0).unwrap().is_none(), "nothing is signed");
}

#[test]
fn what_is_missing_or_signed_by_nobody_is_damage() {
    let size = head(signed()).size;
    let changed = |change: &dyn Fn(&mut MapState)| {
        let mut state = signed().clone();
        change(&mut state);
        scrubbed(&state).expect_err("it is damaged").to_string()
    };
    for leaf in [0, 7, size - 1] {
        let what = changed(&|state| _ = state.0.remove(&table::leaf(leaf)));
        assert!(what.contains(&format!("leaf {leaf} is missing")), "{what}");
    }
    let what = changed(&|state| _ = state.0.remove(&table::tree_node(8, 1)));
    assert!(what.contains("node 1 of level 8 is missing"), "{what}");
    let what = changed(&|state| {
        let row = state.0.get_mut(&table::meta(Meta::Checkpoint)).expect("it is signed");
        let mut head: CheckpointRow = decode(row, "checkpoint").unwrap();
        head.signature[9] ^= 1;
        *row = encode(&head);
    });
    assert!(what.contains("the signature of its newest head is invalid"), "{what}");
}

/// Nobody takes a node out of service by asking for what does not exist.
#[test]
fn more_than_there_is_is_no_damage() {
    let (state, size) = (signed(), head(signed()).size);
    let is_fault = |found: Option<TreeFault>| matches!(found, Some(TreeFault::Fault(_)));
    assert!(is_fault(query::root_at(state, size + 1).err()));
    assert!(is_fault(query::tree_hashes(state, 0, size, 1).err()));
    assert!(is_fault(query::tree_hashes(state, 8, 2, 1).err()));
    assert!(is_fault(query::tree_leaves(state, 0, u64::MAX).err()));
    let beyond = query::proven_leaf(state, size, size);
    assert!(matches!(beyond, Err(ProofError::NoSuchLeaf { .. })), "{beyond:?}");
    let back = query::consistency_proof(state, 9, 8);
    assert!(matches!(back, Err(ProofError::Shrinking { .. })), "{back:?}");
}

/// What is not signed yet is compared with the tree as it is.
#[test]
fn newer_leaves_are_held_against_the_tree_that_has_them() {
    let mut node = Node::new();
    sign(&mut node);
    node.register("late", Role::Agent, None);
    let size = query::tree(&node.state).unwrap().0;
    assert!(head(&node.state).size < size);
    assert!(given(query::tree_hashes(&node.state, 0, 0, size)).is_some());
    node.state.0.get_mut(&table::leaf(size - 1)).expect("it is there")[3] ^= 1;
    assert_eq!(given(query::tree_hashes(&node.state, 0, 0, size)), None);
    assert!(given(query::tree_hashes(&node.state, 0, 0, size - 1)).is_some(), "the rest is intact");
}
