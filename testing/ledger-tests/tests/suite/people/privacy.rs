//! Who can see an intent as policies and groups change, and the limits of recorded reads.

use policy::visibility::{Restriction, VisibleTo};
use types::Feature;
use types::codec::encode;
use types::limits::{DISCLOSURES_PER_INTENT_MAX, DISCLOSURES_PER_PRINCIPAL_MAX};

use super::*;

/// Reviewers 0 and 1 are in the group `a`, and 1 and 2 are in `b`.
fn scene(gates: &[&str]) -> Scene {
    let mut scene = Scene::new("1");
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::Privacy.level()));
    scene.group("a", &[0, 1], &[]);
    scene.group("b", &[1, 2], &[]);
    apply(&mut scene, gates);
    scene
}

/// Applies one gate for `crm` with each of these texts as its keys.
fn apply(scene: &mut Scene, gates: &[&str]) {
    let rules = "[require_approval: always, require_approvals: 2]";
    let gate = |keys: &&str| format!("- {{{keys}, resource: crm, policies: {rules}}}");
    let gates: Vec<_> = gates.iter().map(gate).collect();
    scene.node.apply_policies(&[("gates.yaml", &format!("gates:\n{}", gates.join("\n")))]);
}

fn readers(Scene { node, people, .. }: &Scene, intent: IntentId) -> Vec<usize> {
    let sees = |at: &usize| {
        let person = query::agent(&node.state, NS, id(people[*at])).unwrap().unwrap();
        Viewer::new(&node.state, NS, &person, node.now).unwrap().sees(intent).unwrap()
    };
    (0..people.len()).filter(sees).collect()
}

const OPEN: &str = "name: g";
const FOR_A: &str = "name: g, visible_to: [a]";
const ALL: &[usize] = &[0, 1, 2, 3];

#[test]
#[rustfmt::skip]
fn readers_follow_the_gates_at_the_submit_and_now() {
    let cases: [(&[&str], &[&str], &[usize]); 13] = [
        // The gates at the submit, the gates that replace them, and who can see the intent.
        (&[OPEN], &[], ALL),
        (&[FOR_A], &[], &[0, 1]),
        (&["name: g, visible_to: [a, b]"], &[], &[0, 1, 2]),
        (&[FOR_A, "name: h, visible_to: [b]"], &[], &[1]),
        (&[OPEN, "name: h, visible_to: [b], mode: shadow"], &[], ALL),
        (&[OPEN, "name: h, visible_to: [b], when: payload.n == 1"], &[], &[1, 2]),
        (&[OPEN, "name: h, visible_to: [b], when: payload.n == 2"], &[], ALL),
        (&[OPEN, "name: h, visible_to: [b], when: payload.absent == 2"], &[], &[1, 2]),
        (&["name: g, visible_to: [a], trigger: other"], &[OPEN], &[0, 1]),
        (&[OPEN], &[FOR_A], &[0, 1]),
        (&[FOR_A], &[OPEN], &[0, 1]),
        (&[FOR_A], &["name: h"], &[0, 1]),
        (&[FOR_A], &["name: h, formerly: g, visible_to: [b]"], &[1, 2]),
    ];
    for (first, later, expected) in cases {
        let mut scene = scene(first);
        let request = json!({ "resource": "crm", "trigger": "write", "payload": { "n": 1 } });
        let submit = Command::Submit(scene.node.submission(&request).into());
        let intent = accepted(&scene.node.send(Some(scene.agent), submit));
        if !later.is_empty() {
            apply(&mut scene, later);
        }
        assert_eq!(readers(&scene, intent), expected, "{first:?}, then {later:?}");
    }
}

#[test]
fn a_vote_counts_only_while_both_its_persons_can_see_the_intent() {
    let mut scene = scene(&[FOR_A]);
    let intent = scene.held();
    scene.delegate(0, 3, "*");
    scene.delegate(3, 0, "*");
    for (voter, delegator) in [(3, None), (3, Some(0)), (0, Some(3))] {
        assert_eq!(scene.send(voter, scene.approval(intent, delegator)), "refused: Hidden");
    }
    assert_eq!(scene.approve(0, intent), "vote 1 of 2");
    scene.group("a", &[1, 3], &[]);
    assert_eq!(readers(&scene, intent), [1, 3]);
    assert_eq!(scene.approve(1, intent), "vote 1 of 2");
    assert_eq!(scene.approve(3, intent), "approved");
}

/// Returns whether the read was recorded.
fn read(node: &mut Node, key: KeyId, what: Disclosed) -> bool {
    let size = query::tree_size(&node.state).unwrap();
    let disclosure = Disclosure { to: id(key), key, what };
    node.send(None, Command::ChangeAccess(ChangeAccess::Disclosed(disclosure).into()));
    query::tree_size(&node.state).unwrap() > size
}

#[test]
fn reads_are_limited_for_each_person_and_kind() {
    assert!(!read(&mut Scene::new("1").node, ADMIN, Disclosed::Export));
    let Scene { mut node, people: [one, other, ..], .. } = scene(&[FOR_A]);
    let receipt = |number| Disclosed::Receipt(IntentId(number));
    let recorded = (0..2_000).take_while(|number| read(&mut node, one, receipt(*number))).count();
    assert_eq!(recorded, DISCLOSURES_PER_PRINCIPAL_MAX);
    let last = query::tree_size(&node.state).unwrap() - 1;
    let body = query::leaf(&node.state, last).unwrap().unwrap().0.body;
    let LeafBody::People(leaf) = body else { panic!("{body:?}") };
    assert!(matches!(*leaf, LeafPeople::Access(LeafAccess::Disclosed(_, _, Some(_)))));
    assert!(read(&mut node, other, receipt(0)));
    assert!(read(&mut node, one, Disclosed::Intent(IntentId(0))));
}

#[test]
fn repeats_are_recorded_hourly_and_cannot_fill_a_receipt() {
    let mut scene = scene(&[FOR_A]);
    let intent = scene.held();
    for _ in 0..=DISCLOSURES_PER_INTENT_MAX {
        let twice = [(); 2].map(|()| read(&mut scene.node, ADMIN, Disclosed::Intent(intent)));
        assert_eq!(twice, [true, false]);
        scene.node.wait_ms(HOUR_MS);
    }
    let opened = scene.node.kinds(intent).into_iter().filter(|kind| *kind == "intent_opened");
    assert_eq!(opened.count(), DISCLOSURES_PER_INTENT_MAX as usize);
}

#[test]
fn stored_forms_keep_their_bytes() {
    let groups = vec!["a".to_owned()];
    assert_eq!(hex(&encode(&VisibleTo { line: 3, groups: groups.clone() })), "8203816161");
    let mut rule = policy::ApprovalRule::default();
    rule.restrict([Restriction { gate: "g".into(), groups, is_provisional: true }]);
    assert_eq!(hex(&encode(&rule)), "850180f4f481836167816161f5");
    let leaf = LeafAccess::Disclosed(Disclosed::Receipt(IntentId(7)), KeyId(8), Some(LogTime(9)));
    assert_eq!(hex(&encode(&leaf)), "820483820181070809");
}
