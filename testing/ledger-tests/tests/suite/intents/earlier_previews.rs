//! Feature level 13: the readings that newer ones and revisions have replaced stay readable.

use ledger::forms::execution::AttemptEnd;
use ledger::forms::retention::Redact;
use ledger::forms::table::Table;
use ledger::forms::{Command, Reply};
use ledger::query;
use serde_json::{Value, json};
use types::limits::EARLIER_PREVIEWS_MAX;
use types::{Feature, IntentId, Salt};

use crate::intents::previews::{Scene, payload};
use crate::support::decisions::rejection;
use crate::support::{ADMIN, NS, Node, word};

/// A held intent whose first reading found the phone `first`.
fn held(level: u32) -> (Scene, IntentId) {
    let mut scene = Scene::new();
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
    let intent = scene.submit("crm", &[json!("1"), json!("2")]);
    assert_eq!(scene.read(intent, "first"), "Done");
    (scene, intent)
}

fn refresh(scene: &mut Scene, intent: IntentId, phone: &str) {
    assert_eq!(scene.node.send(Some(scene.person), Command::AskForRows(intent)), Reply::Done);
    assert_eq!(scene.read(intent, phone), "Done");
}

/// A person approves, the write finds other rows, and the target is read again.
fn drift(scene: &mut Scene, intent: IntentId, phone: &str) {
    assert_eq!(scene.approve(intent), "approved");
    let order = scene.claim(intent).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Drifted);
    assert_eq!(scene.read(intent, phone), "Done");
}

/// A drift, a refresh that finds the same rows, a revision, and a rejection.
fn eventful(level: u32) -> (Scene, IntentId) {
    let (mut scene, intent) = held(level);
    drift(&mut scene, intent, "second");
    refresh(&mut scene, intent, "second");
    scene.node.revise(scene.person, intent, &payload(&[json!("3"), json!("4")], &json!("")));
    assert_eq!(scene.read(intent, "third"), "Done");
    let reject = rejection(intent, Some(scene.node.head(intent).approval.digest), None);
    assert_eq!(word(&scene.node.send(Some(scene.person), reject)), "rejected");
    (scene, intent)
}

/// For the golden bytes.
pub(crate) fn golden_log() -> Node {
    eventful(Feature::History.level()).0.node
}

/// The phone that a reading found, if it is stored.
fn phone(node: &Node, intent: IntentId, number: u32) -> Option<String> {
    let read = query::preview_reading(&node.state, NS, intent, number).unwrap()?;
    let rows = query::all_preview_rows(&node.state, NS, intent, number, read.chunks).unwrap();
    let before: Value = serde_json::from_str(rows[0].before.as_ref().unwrap()).unwrap();
    before["phone"].as_str().map(str::to_owned)
}

fn rows_in(node: &Node, table: Table) -> usize {
    node.state.0.keys().filter(|key| key[4] == table as u8).count()
}

/// The previews that the decisions in an intent's trail name.
fn in_view(node: &Node, intent: IntentId) -> Vec<(&'static str, u32)> {
    let trail = query::trail(&node.state, NS, intent, None, 1_000).unwrap().entries;
    trail.iter().filter_map(|(leaf, detail)| Some((leaf.body.kind(), detail.preview?))).collect()
}

#[test]
fn every_reading_stays_and_each_decision_names_its_own() {
    let (Scene { node, .. }, intent) = eventful(Feature::History.level());
    let phones: Vec<_> = (1..=5).filter_map(|number| phone(&node, intent, number)).collect();
    assert_eq!(phones, ["first", "second", "second", "third"]);
    let stored = query::previews(&node.state, NS, intent).unwrap();
    let stored: Vec<_> = stored.iter().map(|row| (row.revision, row.is_voted_on)).collect();
    assert_eq!(stored, [(1, true), (2, false), (2, false), (3, true)]);
    assert_eq!(in_view(&node, intent), [("approval_vote_recorded", 1), ("rejected", 4)]);
    assert_eq!(rows_in(&node, Table::PreviewChunks), 3, "equal rows are stored once");
}

#[test]
fn below_the_level_only_the_newest_reading_stays() {
    let (Scene { node, .. }, intent) = eventful(Feature::History.level() - 1);
    assert_eq!([1, 2].map(|number| phone(&node, intent, number)), [Some("third".into()), None]);
    assert_eq!(in_view(&node, intent), []);
    let tables = [Table::PreviewChunks, Table::EarlierPreviews];
    assert_eq!(tables.map(|table| rows_in(&node, table)), [1, 0]);
}

#[test]
fn a_reading_from_before_the_level_was_raised_stays() {
    let (mut scene, intent) = held(Feature::History.level() - 1);
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::History.level()));
    refresh(&mut scene, intent, "second");
    assert_eq!(phone(&scene.node, intent, 1).as_deref(), Some("first"));
}

#[test]
fn refreshing_pushes_out_neither_the_first_reading_nor_one_that_was_voted_on() {
    let (mut scene, intent) = held(Feature::History.level());
    refresh(&mut scene, intent, "voted");
    drift(&mut scene, intent, "voted");
    for at in 0..2 * EARLIER_PREVIEWS_MAX {
        refresh(&mut scene, intent, &at.to_string());
    }
    let node = &scene.node;
    let phones = [1, 2, 3].map(|number| phone(node, intent, number));
    // The rows of the second reading were stored with the third, which has gone.
    assert_eq!(phones, [Some("first".into()), Some("voted".into()), None]);
    assert_eq!(query::previews(&node.state, NS, intent).unwrap().len(), EARLIER_PREVIEWS_MAX + 1);
    assert_eq!(rows_in(node, Table::PreviewChunks), EARLIER_PREVIEWS_MAX + 1);
}

#[test]
fn the_limit_also_applies_if_every_reading_was_voted_on() {
    let (mut scene, intent) = held(Feature::History.level());
    for at in 0..=EARLIER_PREVIEWS_MAX {
        drift(&mut scene, intent, &at.to_string());
    }
    let are_stored = [1, 2, 3].map(|number| phone(&scene.node, intent, number).is_some());
    assert_eq!(are_stored, [true, false, true]);
}

#[test]
fn redaction_and_pruning_erase_every_reading() {
    for is_pruned in [false, true] {
        let (Scene { mut node, .. }, intent) = eventful(Feature::History.level());
        if is_pruned {
            node.apply_policies(&[("keep.yaml", "gate: {retain_payload_days: 1}")]);
            node.pass(2 * 86_400_000);
        } else {
            let redact = Redact { intent, reason: "asked".into(), salt: Salt([9; 32]) };
            node.send(Some(ADMIN), Command::Redact(redact));
        }
        let tables = [Table::Previews, Table::EarlierPreviews, Table::PreviewChunks];
        assert_eq!(tables.map(|table| rows_in(&node, table)), [0; 3], "pruned: {is_pruned}");
    }
}
