//! Delegations: in scope and in time, and never a second vote.

use ledger::forms::intents::Identities;
use ledger::forms::people::Arrangement;

use super::*;

fn scene() -> (Scene, IntentId) {
    let mut scene = Scene::new("{group: a, count: 2}");
    scene.group("a", &[0, 1], &[]);
    let intent = scene.held();
    (scene, intent)
}

#[test]
fn a_delegate_takes_the_place_of_both() {
    let (mut scene, intent) = scene();
    scene.delegate(0, 2, "cr*");
    scene.delegate(1, 2, "crm");
    assert_eq!(scene.approve(2, intent), "refused: NotNeeded");
    assert_eq!(scene.send(2, scene.approval(intent, Some(0))), "vote 1 of 2");
    assert_eq!(scene.send(2, scene.approval(intent, Some(1))), "vote 1 of 2");
    assert_eq!(scene.approve(0, intent), "vote 1 of 2");
    assert_eq!(scene.approve(1, intent), "approved");
    assert_eq!(scene.node.kinds(intent)[1..3], ["delegation_used", "approval_vote_recorded"]);
}

#[test]
fn it_holds_only_in_its_scope_and_time() {
    type Change = fn(&mut Scene, DelegationId);
    let cases: [(&str, Change, &str); 5] = [
        ("crm", |_, _| {}, "vote 1 of 2"),
        ("mail.*", |_, _| {}, "refused: NoDelegation"),
        ("crm", |scene, _| scene.node.wait_ms(HOUR_MS), "refused: NoDelegation"),
        ("crm", |scene, id| _ = scene.send(0, revoke_delegation(id)), "refused: NoDelegation"),
        (
            "crm",
            |scene, _| scene.node.set_status(scene.people[0], AgentStatus::Suspended),
            "refused: NoDelegation",
        ),
    ];
    for (row, (resource, change, expected)) in cases.into_iter().enumerate() {
        let (mut scene, intent) = scene();
        let id = scene.delegate(0, 2, resource);
        change(&mut scene, id);
        assert_eq!(scene.send(2, scene.approval(intent, Some(0))), expected, "{row}");
    }
}

#[test]
fn it_is_not_passed_on_and_not_revoked_by_others() {
    let (mut scene, intent) = scene();
    let id = scene.delegate(0, 2, "*");
    scene.delegate(2, 3, "*");
    assert_eq!(scene.send(3, scene.approval(intent, Some(0))), "refused: NoDelegation");
    assert_eq!(scene.send(3, scene.approval(intent, Some(2))), "refused: NotNeeded");
    assert_eq!(scene.send(3, revoke_delegation(id)), "refused: Role");
}

#[test]
fn nobody_approves_their_own_intent_through_one() {
    for (owner, expected) in
        [("r0", "refused: SelfApproval"), ("r2", "refused: SelfApproval"), ("r3", "vote 1 of 2")]
    {
        let (mut scene, _) = scene();
        scene.agent = scene.node.register("owned", Role::Agent, Some(owner));
        scene.delegate(0, 2, "*");
        let intent = scene.held();
        assert_eq!(scene.send(2, scene.approval(intent, Some(0))), expected, "{owner}");
    }
}

#[test]
fn a_delegation_does_not_return_when_its_delegator_is_resumed() {
    let mut scene = Scene::new("1");
    scene.delegate(0, 1, "*");
    for status in [AgentStatus::Suspended, AgentStatus::Active] {
        scene.node.set_status(scene.people[0], status);
    }
    let intent = scene.held();
    assert_eq!(scene.send(1, scene.approval(intent, Some(0))), "refused: NoDelegation");
}

#[test]
fn the_ledger_checks_an_arrangement_whatever_the_node_has_found() {
    let level = Feature::ArrangedDelegations.level();
    #[rustfmt::skip]
    let cases = [
        // level, the admin's owner, the agent's owner, the node has cleared it, the result
        (level,     "eve", "olga", true,  "vote 1 of 2"),
        (level,     "eve", "olga", false, "refused: Excluded"),
        (level,     "eve", "eve",  true,  "refused: Excluded"),
        (level,     "r2",  "olga", true,  "refused: Invalid"),
        (level - 1, "eve", "olga", true,  "refused: Invalid"),
    ];
    for (row, (level, owner, requester, is_cleared, expected)) in cases.into_iter().enumerate() {
        let (mut scene, _) = scene();
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
        let admin = scene.node.register("second admin", Role::Admin, Some(owner));
        scene.agent = scene.node.register("owned", Role::Agent, Some(requester));
        let new = NewDelegation {
            id: DelegationId(5),
            to: id(scene.people[2]),
            resources: vec!["*".into()],
            until: scene.node.now.plus_ms(HOUR_MS),
            reason: None,
            starts_at: None,
            arrangement: Some(Arrangement {
                from: id(scene.people[0]),
                admin_controls_delegate: false,
            }),
        };
        let create = Command::ChangeDelegation(ChangeDelegation::Create(new).into());
        let mut result = said(&scene.node.send(Some(admin), create));
        if result == "done" {
            let intent = scene.held();
            let Command::Approve(mut vote) = scene.approval(intent, Some(0)) else { panic!() };
            let arranged = Vec::from_iter(is_cleared.then_some(DelegationId(5)));
            vote.who = Some(Identities { arranged, ..Identities::default() });
            result = scene.send(2, Command::Approve(vote));
        }
        assert_eq!(result, expected, "{row}");
    }
}
