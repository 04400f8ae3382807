//! Which log entries can stay after a redaction.

use ledger::decide::is_free_of_erased_text;

use super::{Scene, whole_life};

fn can_stay(scene: &Scene, from: usize) -> Vec<bool> {
    let entries = scene.node.entries[from..].iter();
    entries.map(|entry| is_free_of_erased_text(&scene.node.state, entry).unwrap()).collect()
}

#[test]
fn entries_of_a_redacted_intent_must_go_and_those_of_others_can_stay() {
    let first = Scene::new().node.entries.len();
    let (mut scene, intent, repeat) = whole_life();
    let own = scene.node.entries.len() - first;
    let mut expected = vec![true; own];
    // The duplicate follows the submit and the webhook, and belongs to no intent.
    expected[2] = false;
    assert_eq!(can_stay(&scene, first), expected);

    let other = scene.submit("phone", 2);
    scene.approve(other);
    scene.redact(intent);
    scene.node.commit(&[repeat]);
    assert_eq!(can_stay(&scene, first), [vec![false; own], vec![true, true, true, false]].concat());
}
