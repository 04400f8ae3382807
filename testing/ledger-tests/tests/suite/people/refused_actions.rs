//! Feature level 13: refused actions, and the limits within which they are recorded.

use types::Feature;
use types::limits::{
    REFUSED_ACTIONS_MAX, REFUSED_ACTIONS_PER_INTENT_MAX, REFUSED_ACTIONS_PER_PRINCIPAL_MAX,
    STRING_BYTES_MAX,
};

use super::*;
use crate::support::leaves;

fn scene(level: u32) -> Scene {
    let mut scene = Scene::new("1");
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
    scene
}

fn action(by: Option<KeyId>, route: usize) -> RefusedAction {
    RefusedAction {
        route: format!("GET /v1/{route}"),
        status: 403,
        cause: "forbidden".into(),
        caller: by.map(|key| RefusedPrincipal { agent: id(key), key, role: Role::Reviewer }),
        intent: None,
        legal_hold: None,
    }
}

/// Sends an action and returns whether it was recorded, which a node must be able to foresee.
fn refuse(node: &mut Node, action: RefusedAction) -> bool {
    let size = query::tree_size(&node.state).unwrap();
    let is_expected =
        ledger::decide::refused_action_has_effect(&node.state, NS, &action, node.now).unwrap();
    node.send(None, Command::ChangeAccess(ChangeAccess::ActionRefused(action).into()));
    assert_eq!(query::tree_size(&node.state).unwrap() - size, u64::from(is_expected));
    is_expected
}

/// How many of a hundred different actions are recorded.
fn flood(node: &mut Node, by: Option<KeyId>) -> usize {
    (0..100).filter(|route| refuse(node, action(by, *route))).count()
}

/// The intent of each recorded refusal's leaf, and whether it says that a limit is reached.
fn recorded(node: &Node) -> Vec<(Option<IntentId>, bool)> {
    let all = leaves(&node.state, &[NS], None, 1_000).entries.into_iter();
    let read = |leaf: Leaf| {
        let LeafBody::People(people) = leaf.body else { return None };
        let LeafPeople::Access(LeafAccess::ActionRefused(_, until)) = *people else { return None };
        Some((leaf.intent, until.is_some()))
    };
    all.filter_map(|entry| read(entry.leaf)).collect()
}

/// For the golden bytes.
pub(crate) fn golden_log() -> Node {
    let mut scene = scene(Feature::History.level());
    let (intent, legal_hold) = (Some(scene.held()), Some(LegalHoldId(7)));
    refuse(&mut scene.node, action(None, 0));
    refuse(&mut scene.node, RefusedAction { intent, legal_hold, ..action(Some(ADMIN), 0) });
    for route in 1..REFUSED_ACTIONS_PER_PRINCIPAL_MAX {
        refuse(&mut scene.node, action(Some(ADMIN), route));
    }
    scene.node
}

#[test]
fn nothing_is_recorded_below_the_level() {
    assert_eq!(flood(&mut scene(Feature::History.level() - 1).node, None), 0);
}

#[test]
fn a_repeat_is_recorded_once_an_hour() {
    let Scene { mut node, .. } = scene(Feature::History.level());
    let waits = [0, 0, HOUR_MS - 1_000, 1_000, 0];
    let are_recorded = waits.map(|wait| {
        node.wait_ms(wait);
        refuse(&mut node, action(None, 0))
    });
    assert_eq!(are_recorded, [true, false, false, true, false]);
}

#[test]
fn no_caller_uses_up_the_room_of_the_others() {
    let mut scene = scene(Feature::History.level());
    assert_eq!(flood(&mut scene.node, None), REFUSED_ACTIONS_MAX);
    let share = REFUSED_ACTIONS_PER_PRINCIPAL_MAX;
    let counts = scene.people.map(|person| flood(&mut scene.node, Some(person)));
    assert_eq!(counts, [share, share, share, 0]);
    let limited = (1..).zip(recorded(&scene.node)).filter(|(_, (_, is_limited))| *is_limited);
    assert_eq!(limited.map(|(place, _)| place).collect::<Vec<usize>>(), [30, 40, 50, 60]);

    let SignIn { identity, name, .. } = scene.session("stranger", Role::Reviewer, &[]);
    let (cause, salt) = (RefusalCause::NoRole, Salt([5; 32]));
    let sign_in = RefusedSignIn { identity, name, cause, salt, key_holders: None };
    assert!(
        ledger::decide::refusal_has_effect(&scene.node.state, NS, &sign_in, scene.node.now)
            .unwrap()
    );
}

#[test]
fn the_history_of_an_intent_takes_a_limited_number() {
    let mut scene = scene(Feature::History.level());
    let intent = scene.held();
    for (route, person) in scene.people.into_iter().cycle().take(25).enumerate() {
        let about = RefusedAction { intent: Some(intent), ..action(Some(person), route) };
        assert!(refuse(&mut scene.node, about));
    }
    let unknown = RefusedAction { intent: Some(IntentId(1)), ..action(Some(ADMIN), 0) };
    assert!(refuse(&mut scene.node, unknown));
    let linked = recorded(&scene.node).into_iter().filter_map(|(intent, _)| intent);
    assert_eq!(linked.collect::<Vec<_>>(), vec![intent; REFUSED_ACTIONS_PER_INTENT_MAX as usize]);
    assert_eq!(scene.node.head(intent).phase, Phase::Held);
}

#[test]
fn a_text_that_a_leaf_has_no_room_for_is_refused() {
    let long = RefusedAction { route: "x".repeat(STRING_BYTES_MAX + 1), ..action(None, 0) };
    let command = Command::ChangeAccess(ChangeAccess::ActionRefused(long).into());
    assert_eq!(
        word(&scene(Feature::History.level()).node.send(None, command)),
        "refused: NameTooLong"
    );
}
