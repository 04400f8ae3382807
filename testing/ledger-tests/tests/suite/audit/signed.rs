//! Signed heads of the audit tree: which node's key signs which of them, what nobody may sign, and
//! cosignatures of witnesses.

use ledger::forms::audit::{
    AuditKeyRow, Checkpoint, CheckpointRow, CosignedRow, EndorseKey, KeepCheckpoint, SigningKey,
    WitnessKey, WitnessRow, origin,
};
use ledger::forms::cluster::ChangeCluster;
use ledger::forms::{Command, Reply};
use ledger::query;
use types::codec::{decode, encode};
use types::limits::{COSIGNED_BEHIND_MS_MAX, WITNESSES_MAX};
use types::{Digest, LogTime, NodeId, hex};

use crate::support::{ADMIN, Node, word};

fn key(number: u8) -> SigningKey {
    SigningKey::of_seed(&[number; 32])
}

/// The leader has this key.
fn endorse(node: &mut Node, leader: u64, number: u8) -> String {
    node.proposer = NodeId(leader);
    let public = key(number).public();
    word(&node.send(None, Command::EndorseKey(EndorseKey { public })))
}

/// It signs the tree as it was so many leaves ago.
fn sign(node: &mut Node, leader: u64, number: u8, ago: u64) -> String {
    node.proposer = NodeId(leader);
    let cluster = query::cluster(&node.state).unwrap().unwrap();
    let size = query::tree(&node.state).unwrap().0 - ago;
    let root = query::root_at(&node.state, size).unwrap();
    let text = Checkpoint { origin: origin(&cluster), size, root: root.0 }.text();
    let command = KeepCheckpoint { size, root, signature: key(number).sign(&text) };
    word(&node.send(None, Command::KeepCheckpoint(Box::new(command))))
}

/// Node, first leaf and last one of every key.
fn keys(node: &Node) -> Vec<(u64, u64, Option<u64>)> {
    let rows = query::audit_keys(&node.state).unwrap();
    rows.iter().map(|row| (row.node.0, row.since, row.until)).collect()
}

#[test]
fn a_key_signs_from_its_own_leaf_to_that_of_the_next() {
    const UNKNOWN: &str = "refused: UnknownSigner";
    let mut node = Node::new();
    assert_eq!(sign(&mut node, 1, 1, 0), UNKNOWN);
    assert_eq!(endorse(&mut node, 1, 1), "Done");
    assert_eq!(sign(&mut node, 1, 1, 1), UNKNOWN, "that head does not cover the key's leaf");
    assert_eq!(sign(&mut node, 1, 1, 0), "Done");
    assert_eq!(endorse(&mut node, 1, 1), "Done");
    assert_eq!(endorse(&mut node, 2, 2), "Done");
    assert_eq!(keys(&node), [(1, 1, None), (2, 2, None)]);
    assert_eq!(endorse(&mut node, 1, 3), "Done");
    assert_eq!(keys(&node), [(1, 1, Some(3)), (2, 2, None), (1, 3, None)]);
    assert_eq!(sign(&mut node, 1, 1, 0), "refused: ForeignTree", "the old key is over");
    assert_eq!(sign(&mut node, 1, 3, 0), "Done");
    assert_eq!(query::checkpoint(&node.state).unwrap().unwrap().key, key(3).public());
}

#[test]
fn a_node_that_was_removed_signs_no_more() {
    let mut node = Node::new();
    assert_eq!(endorse(&mut node, 1, 1), "Done");
    let removed = query::tree(&node.state).unwrap().0;
    let remove = Command::ChangeCluster(ChangeCluster::Remove(NodeId(1)));
    assert_eq!(node.send(Some(ADMIN), remove), Reply::Done);
    assert_eq!(keys(&node), [(1, 1, Some(removed))]);
    for attempt in [sign(&mut node, 1, 1, 0), endorse(&mut node, 1, 1), endorse(&mut node, 1, 2)] {
        assert_eq!(attempt, "refused: UnknownSigner");
    }
}

fn witness(number: u8) -> WitnessKey {
    WitnessKey { name: format!("witness.example/{number}"), public: key(number).public() }
}

/// These witnesses cosign the last signed head, or another one in its place.
fn cosign(
    node: &mut Node,
    witnesses: &[u8],
    change: impl Fn(&mut CosignedRow),
) -> (String, Vec<String>) {
    let cluster = query::cluster(&node.state).unwrap().unwrap();
    let head = query::checkpoint(&node.state).unwrap().unwrap();
    let text = head.note(&cluster).text;
    let says = |number: &u8| WitnessRow::of(&witness(*number), &key(*number).cosign(&text, 7));
    let mut row = CosignedRow { witnesses: witnesses.iter().map(says).collect(), head };
    change(&mut row);
    let reply = word(&node.send(None, Command::KeepCosigned(Box::new(row))));
    let kept = query::cosigned(&node.state).unwrap().map(|row| row.witnesses).unwrap_or_default();
    (reply, kept.into_iter().map(|row| row.name).collect())
}

fn names(numbers: &[u8]) -> Vec<String> {
    numbers.iter().map(|number| witness(*number).name).collect()
}

/// A node whose head is signed.
fn signed() -> Node {
    let mut node = Node::new();
    assert_eq!(endorse(&mut node, 1, 1), "Done");
    assert_eq!(sign(&mut node, 1, 1, 0), "Done");
    node
}

#[test]
fn cosignatures_of_one_head_add_up_in_the_order_of_a_note() {
    let mut node = signed();
    let done = |names| ("Done".to_owned(), names);
    assert_eq!(cosign(&mut node, &[5], |_| {}), done(names(&[5])));
    assert_eq!(cosign(&mut node, &[7, 3], |_| {}), done(names(&[3, 5, 7])));
    assert_eq!(cosign(&mut node, &[5], |_| {}), done(names(&[3, 5, 7])), "each is there once");
    let leaves = query::tree(&node.state).unwrap().0;
    let cluster = query::cluster(&node.state).unwrap().unwrap();
    let note = query::cosigned(&node.state).unwrap().unwrap().note(&cluster);
    assert_eq!(note.signatures.len(), 4);
    assert!([3, 5, 7].iter().all(|number| witness(*number).cosignature(&note).is_some()));
    assert_eq!(note.to_string().parse(), Ok(note));
    // The next head begins without cosignatures, and a late one changes nothing.
    let late = query::checkpoint(&node.state).unwrap().unwrap();
    endorse(&mut node, 2, 2);
    assert_eq!(sign(&mut node, 2, 2, 0), "Done");
    assert_eq!(query::tree(&node.state).unwrap().0, leaves + 1, "cosignatures are no leaves");
    assert_eq!(cosign(&mut node, &[3], |_| {}), done(names(&[3])));
    assert_eq!(cosign(&mut node, &[5], |row| row.head = late.clone()), done(names(&[3])));
}

#[test]
fn what_does_not_hold_is_not_kept() {
    let mut node = signed();
    let foreign = ("refused: ForeignTree".to_owned(), vec![]);
    assert_eq!(cosign(&mut node, &[3], |row| row.head.size += 1), foreign);
    assert_eq!(cosign(&mut node, &[3], |row| row.head.root.0[0] ^= 1), foreign);
    assert_eq!(cosign(&mut node, &[3], |row| row.head.signature[0] ^= 1), foreign);
    assert_eq!(cosign(&mut node, &[3], |row| row.head.key = key(2).public()), foreign);
    let nothing = ("Done".to_owned(), vec![]);
    assert_eq!(cosign(&mut node, &[3], |row| row.witnesses[0].signature[0] ^= 1), nothing);
    assert_eq!(cosign(&mut node, &[3], |row| row.witnesses[0].at += 1), nothing);
    assert_eq!(cosign(&mut node, &[3], |row| row.witnesses[0].name = "a b".into()), nothing);
    assert_eq!(cosign(&mut node, &[3], |row| row.witnesses[0].name = "n".repeat(256)), nothing);
    let cluster = query::cluster(&node.state).unwrap().unwrap();
    assert_eq!(cosign(&mut node, &[3], |row| row.witnesses[0].name = origin(&cluster)), nothing);
    let many: Vec<u8> = (10..40).collect();
    assert_eq!(cosign(&mut node, &many, |_| {}).1.len(), WITNESSES_MAX);
    assert_eq!(cosign(&mut node, &[50], |_| {}).1.len(), WITNESSES_MAX);
}

#[test]
fn a_head_that_witnesses_know_goes_before_a_newer_one() {
    let mut node = signed();
    cosign(&mut node, &[3, 5], |_| {});
    node.wait_ms(COSIGNED_BEHIND_MS_MAX);
    endorse(&mut node, 2, 2);
    assert_eq!(sign(&mut node, 2, 2, 0), "Done");
    let with = |leaves, witnesses| {
        let row = query::head_with(&node.state, leaves, witnesses).unwrap();
        row.map(|row| (row.head.size, row.witnesses.len()))
    };
    assert_eq!(with(2, 0), Some((2, 2)));
    assert_eq!(with(2, 2), Some((2, 2)));
    assert_eq!(with(2, 3), None);
    assert_eq!(with(3, 0), Some((3, 0)));
    assert_eq!(with(3, 1), None);
    assert_eq!(with(4, 0), None);
    let shown = |node: &Node| query::shown_head(&node.state).unwrap().unwrap().head.size;
    assert_eq!(shown(&node), 2);
    node.wait_ms(1);
    endorse(&mut node, 2, 4);
    assert_eq!(sign(&mut node, 2, 4, 0), "Done");
    assert_eq!(shown(&node), 4, "witnesses that lag delay nobody");
}

#[test]
fn durable_forms_stay_as_they_are() {
    let bytes = |byte: &str, count| match count {
        32 => format!("5820{}", byte.repeat(count)),
        _ => format!("5840{}", byte.repeat(count)),
    };
    let (key, root) = (bytes("01", 32), bytes("02", 32));
    let (signed, cosigned) = (bytes("03", 64), bytes("04", 64));
    let keep = KeepCheckpoint { size: 5, root: Digest([2; 32]), signature: [3; 64] };
    let head = CheckpointRow {
        size: 5,
        root: Digest([2; 32]),
        key: [1; 32],
        signature: [3; 64],
        at: LogTime(6),
    };
    let says = WitnessRow { name: "w".into(), public: [1; 32], at: 7, signature: [4; 64] };
    let row = CosignedRow { head, witnesses: vec![says] };
    let old = AuditKeyRow {
        node: NodeId(8),
        public: [1; 32],
        since: 9,
        at: LogTime(10),
        until: Some(11),
        cluster_id: None,
    };
    let cosigned = format!("828505{root}{key}{signed}0681846177{key}07{cosigned}");
    let commands = [
        (Command::EndorseKey(EndorseKey { public: [1; 32] }), format!("8218238181{key}")),
        (Command::KeepCheckpoint(Box::new(keep)), format!("821824818305{root}{signed}")),
        (Command::KeepCosigned(Box::new(row.clone())), format!("82182d81{cosigned}")),
    ];
    for (command, expected) in commands {
        assert_eq!(hex(&encode(&command)), expected, "{command:?}");
        assert_eq!(decode::<Command>(&encode(&command), "golden").unwrap(), command);
    }
    assert_eq!(hex(&encode(&row)), cosigned);
    assert_eq!(hex(&encode(&old)), format!("8508{key}090a0b"));
}
