//! Pruning: policy redacts the intents that ended long enough ago, in bounded steps.

use super::*;

#[test]
fn policy_erases_what_was_over_for_as_long_as_it_keeps_payloads() {
    let (mut scene, first, _) = whole_life();
    // Nobody reports it, so it stays in doubt.
    let open = scene.submit("phone", 1);
    scene.node.send(Some(scene.agent), issue_as(open, ExecutionId(5_000)));
    scene.node.pass(20 * DAY_MS);
    let second = scene.submit("mail", 1);
    let redaction = |scene: &Scene, intent| {
        let revision = scene.node.head(intent).revision;
        query::content(&scene.node.state, NS, intent, revision).unwrap().redacted
    };
    let erased = |scene: &Scene| [first, second, open].map(|id| redaction(scene, id).is_some());
    scene.node.pass(11 * DAY_MS);
    assert_eq!(erased(&scene), [false; 3], "without a number of days all is kept");
    let (size, root) = scene.tree();

    // It applies to intents that had ended before, too.
    let days = "gate: {retain_payload_days: 30}";
    scene.node.apply_policies(&[("gates.yaml", GATES), ("days.yaml", days)]);
    scene.node.pass(0);
    assert_eq!(erased(&scene), [true, false, false]);
    assert_eq!(redaction(&scene, first).unwrap().by, None);
    assert_eq!(scene.node.kinds(first).last(), Some(&"intent_redacted"));
    assert_eq!(query::root_at(&scene.node.state, size).unwrap(), root, "older proofs hold");
    scene.node.pass(19 * DAY_MS - 1);
    assert_eq!(erased(&scene), [true, false, false]);
    scene.node.pass(1 + PRUNING_MS);
    assert_eq!(erased(&scene), [true, true, false], "what is not over stays");

    scene.node.apply_policies(&[("gates.yaml", GATES)]);
    let third = scene.submit("mail", 1);
    scene.node.pass(100 * DAY_MS);
    assert!(redaction(&scene, third).is_none(), "policy keeps payloads permanently again");
    for cut in [1, 3, usize::MAX] {
        assert!(replay(&scene.node.entries, cut) == scene.node.state, "cut {cut}");
    }
}

#[test]
fn policy_keeps_what_a_rollback_needs_until_that_is_over() {
    let (mut scene, first, _) = whole_life();
    scene.node.pass(30 * DAY_MS);
    let mut undo = scene.submission("crm", 2);
    undo.proposal.undoes = Some(first);
    undo.proposal.expires_in_ms = 5 * DAY_MS;
    let (rollback, person) = (undo.intent, scene.person);
    let reply = scene.node.send(Some(person), Command::Submit(Box::new(undo)));
    assert_eq!(word(&reply), "held");
    let days = "gate: {retain_payload_days: 30}";
    scene.node.apply_policies(&[("gates.yaml", GATES), ("days.yaml", days)]);
    let has_payload = |scene: &Scene, id: IntentId| {
        query::payload(&scene.node.state, NS, id, scene.node.head(id).revision).unwrap().is_some()
    };
    scene.node.pass(DAY_MS);
    assert!(has_payload(&scene, first));
    assert_eq!(word(&scene.node.reject(ADMIN, rollback)), "rejected");
    scene.node.pass(30 * DAY_MS + PRUNING_MS);
    assert_eq!([first, rollback].map(|id| has_payload(&scene, id)), [false; 2]);
}

/// More of them than one pass handles, and than one batch erases of one trail.
#[test]
fn very_many_are_erased_one_go_after_the_other() {
    let mut scene = Scene::new();
    let count = PRUNED_AT_ONCE_MAX + 1;
    let all: Vec<IntentId> = (0..count).map(|_| scene.submit("mail", 1)).collect();
    let long = scene.submit("crm", 2);
    for _ in 0..=PRUNED_STEPS_MAX {
        let repeat = scene.submission("crm", 2);
        let reply = scene.node.send(Some(scene.agent), Command::Submit(Box::new(repeat)));
        assert_eq!(word(&reply), "duplicate");
    }
    assert!(scene.node.kinds(long).len() > PRUNED_STEPS_MAX);
    let (intent, reason) = (long, Some(WORD.into()));
    let cancel =
        ledger::forms::intents::Cancel { intent, reason, guard: None, withdraws: Some(true) };
    scene.node.send(Some(scene.agent), Command::Cancel(cancel));
    assert!(tables_with_it(&scene.node.state).contains(&(Table::LeafDetails as u8)));
    let days = "gate: {retain_payload_days: 1}";
    scene.node.apply_policies(&[("gates.yaml", GATES), ("days.yaml", days)]);
    scene.node.pass(3 * DAY_MS);
    assert_eq!(tables_with_it(&scene.node.state), BTreeSet::new());
    let kept = all.iter().filter(|id| scene.node.kinds(**id).len() != 2).count();
    assert_eq!(kept, 0, "each has one leaf that says so");
}

#[test]
fn large_previews_are_not_all_erased_in_one_go() {
    let mut scene = Scene::new();
    let large = scene.submit("crm", 2);
    scene.read_in(large, PRUNED_CHUNKS_MAX);
    assert_eq!(word(&scene.node.reject(ADMIN, large)), "rejected");
    let next = scene.submit("mail", 1);
    scene.node.pass(2 * DAY_MS);
    let days = "gate: {retain_payload_days: 1}";
    scene.node.apply_policies(&[("gates.yaml", GATES), ("days.yaml", days)]);
    let kept = |scene: &Scene| {
        [large, next].map(|id| query::payload(&scene.node.state, NS, id, 1).unwrap().is_some())
    };
    scene.node.tick();
    assert_eq!(kept(&scene), [false, true]);
    scene.node.pass(0);
    assert_eq!(kept(&scene), [false, false]);
}
