//! What objects may contain, and what works without them.

use ledger::forms::archive::Object;
use ledger::forms::audit::{SinkRow, Term};
use ledger::forms::intents::Label;
use ledger::forms::table::{self, Table};
use ledger::query::{self, MapState, Read, Scrub, TextReach, TreeFault, archive};
use types::codec::encode;
use types::*;

use super::scene::{Scene, WORD};
use crate::support::{NS, START};

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

fn scrub(mut pass: Scrub, state: &MapState) -> Result<(), TreeFault> {
    while !pass.read_on(state, 10_000)? {}
    Ok(())
}

#[test]
fn audit_segments_have_all_terms_except_labels_and_no_text() {
    let mut scene = Scene::new(4);
    let index = query::label_index(&scene.node.state, NS).unwrap().unwrap();
    let label = table::leaf_terms(NS, &Term::label(&index, Label::Run(WORD).fingerprint()));
    let before = scene.node.state.clone();
    scene.archive();
    let mut sealed = MapState::default();
    for object in scene.bucket.values() {
        let Object::Audit { rows, .. } = object.as_ref() else { continue };
        for text in [WORD, "bad data", "request 17", "rita"] {
            assert!(!contains(&encode(object.as_ref()), text.as_bytes()), "{text}");
        }
        sealed.0.extend(rows.iter().map(|(key, row)| (key.to_vec(), row.to_vec())));
    }
    assert!(sealed.0.keys().all(|key| [Table::Leaves as u8, label[4]].contains(&key[4])));
    // The byte after the table says which field a term is about.
    let facets = |state: &MapState| -> std::collections::BTreeSet<u8> {
        state.0.keys().filter(|key| key[4] == Table::LeafTerms as u8).map(|key| key[5]).collect()
    };
    assert_eq!(Vec::from_iter(&facets(&before) - &facets(&sealed)), [label[5]]);
}

#[test]
fn the_archived_copy_of_a_redacted_intent_is_never_read_or_copied() {
    let mut scene = Scene::new(2);
    // Its payload is large enough for a row of its own, which a redaction deletes.
    let rejected =
        query::IntentFilter { phases: &[Phase::Rejected], limit: 1, ..Default::default() };
    let id = query::intents(&scene.node.state, NS, rejected).unwrap().heads[0].id;
    scene.archive();
    let read = |scene: &Scene| {
        let view = archive::View::new(&scene.node.state, &scene.bucket);
        let head = query::head(&view, NS, id).unwrap().unwrap();
        let is_word = |text: &[u8]| contains(text, WORD.as_bytes());
        let has_word = query::has_text(&view, NS, &head, TextReach::All, &is_word).unwrap();
        [has_word, view.get(&table::payload(NS, id, 1)).unwrap().is_some()]
    };
    assert_eq!(read(&scene), [true; 2]);
    scene.recall(id);
    scene.redact(id);
    assert_eq!(read(&scene), [false; 2]);

    let segment = |scene: &Scene| archive::intent_segment(&scene.node.state, NS, id).unwrap();
    let ids = segment(&scene).map(|one| one.first..=one.last).unwrap();
    scene.rewrite(&ids);
    let hash = segment(&scene).unwrap().object.unwrap().hash;
    let Object::Intents { bundles, .. } = scene.bucket[&hash].as_ref() else { panic!() };
    assert!(bundles.iter().all(|bundle| bundle.intent != id));

    scene.fill(257);
    scene.node.pass(3_600_000);
    scene.sign();
    scene.archive();
    scene.rewrite(&ids);
    assert!(scene.bundle(id).is_some());
    assert_eq!(read(&scene), [false; 2]);
}

#[test]
fn moved_leaves_are_not_reported_as_damage() {
    let mut scene = Scene::new(2);
    let leaf = scene.node.head(scene.long).first_leaf;
    let mut overtaken = Scrub::begin(&scene.node.state, 0).unwrap().unwrap();
    overtaken.read_on(&scene.node.state, 1_000).unwrap();
    scene.fill(300);
    scene.sign();
    scene.archive();
    let state = &scene.node.state;
    assert_eq!(scrub(overtaken, state), Ok(()));
    assert_eq!(scrub(Scrub::begin(state, 300).unwrap().unwrap(), state), Ok(()));
    assert!(matches!(query::root_at(state, 300), Err(TreeFault::Fault(_))));

    let size = query::tree_size(state).unwrap();
    let sink = SinkRow { since: LogIndex(1), next: leaf, at: START, fault: None };
    let since = archive::audit_segment(state, leaf).unwrap().map(|one| one.last_time);
    assert_eq!(query::sink_lag(state, &sink), Ok((size - leaf, since)));

    for key in [table::tree_node(8, 1), table::leaf(size - 1)] {
        let mut damaged = state.clone();
        damaged.0.get_mut(&key).unwrap()[9] ^= 1;
        let pass = Scrub::begin(&damaged, 0).unwrap().unwrap();
        assert!(matches!(scrub(pass, &damaged), Err(TreeFault::Damaged(_))));
    }
}

#[test]
fn a_damaged_leaf_is_not_sealed() {
    let mut state = Scene::new(0).node.state;
    state.0.insert(table::leaf(100), state.0[&table::leaf(101)].clone());
    let fault = archive::draft_seal(&state, 0..256).err().unwrap();
    assert!(fault.0.contains("damaged"), "{fault}");
}
