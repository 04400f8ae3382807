//! Revisers on the paths that only the ledger sees, data from before feature level 11, and the
//! bytes of what that level adds to decisions.

use ledger::forms::Command;
use ledger::forms::intents::{Exclusion, Involved, Rejection, VoteChannel, VoteOrigin};
use ledger::forms::people::{DecideInSlack, PeopleRefusal};
use ledger::forms::rules::NamedApprovers;
use policy::{ApprovalRule, RuleKind};
use types::Feature;
use types::codec::encode;
use types::*;

use super::{Scene, gates, id, records, said};
use crate::support::{ADMIN, word};

const NO_REVISER: &str = "1}, {reviser_may_approve: false";

fn raise(scene: &mut Scene) {
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::Review.level()));
}

#[test]
fn a_reviser_neither_delegates_nor_stands_in_nor_approves_in_slack() {
    let mut scene = Scene::new(NO_REVISER);
    raise(&mut scene);
    scene.delegate(0, 1, "*");
    scene.delegate(1, 0, "*");
    let intent = scene.held();
    scene.node.revise(scene.people[0], intent, &records(3));
    for (voter, for_whom) in [(0, None), (0, Some(1)), (1, Some(0))] {
        assert_eq!(scene.send(voter, scene.approval(intent, for_whom)), "refused: Excluded");
    }
    let in_slack = |scene: &mut Scene, person: usize| {
        let (person, selected) = (id(scene.people[person]), scene.selected(intent));
        let slack = DecideInSlack { person, approves: true, selected, reason: None, same: vec![] };
        said(&scene.node.send(None, Command::DecideInSlack(slack.into())))
    };
    assert_eq!(in_slack(&mut scene, 0), "refused: Excluded");
    in_slack(&mut scene, 2);
    let origin = VoteOrigin::new(VoteChannel::Slack, true);
    assert_eq!(scene.node.head(intent).approval.votes[0].origin, Some(origin));
}

#[test]
fn a_reviser_from_before_the_level_was_raised_is_excluded_too() {
    let mut scene = Scene::new("1");
    let intent = scene.held();
    scene.node.revise(scene.people[0], intent, &records(3));
    assert_eq!(scene.node.head(intent).approval.involved, None);
    raise(&mut scene);
    scene.node.apply_policies(&[("gates.yaml", &gates(NO_REVISER))]);
    scene.node.revise(scene.people[1], intent, &records(4));
    for person in [0, 1] {
        assert_eq!(scene.approve(person, intent), "refused: Excluded");
    }
}

#[test]
fn lowering_a_rule_excludes_only_from_its_feature_level_on() {
    for (is_raised, phase) in [(false, Phase::Allowed), (true, Phase::Held)] {
        let mut scene = Scene::new("{group: a}");
        if is_raised {
            raise(&mut scene);
        }
        let intent = scene.held();
        scene.node.apply_policies(&[("gates.yaml", &gates("1"))]);
        for _ in 0..2 {
            let digest = scene.node.head(intent).approval.digest;
            scene.node.approve(ADMIN, intent, Some(digest));
        }
        assert_eq!(scene.node.head(intent).phase, phase);
        let again = scene.node.approve(scene.people[0], intent, None);
        assert_eq!(word(&again) == "refused: DigestRequired", is_raised);
    }
}

#[test]
fn the_new_stored_forms_keep_their_bytes() {
    let origin = VoteOrigin::new(VoteChannel::Cli, true);
    let rejection = Rejection { credential: KeyId(7), origin, requests_changes: true };
    let involved = Involved { revisers: vec![AgentId(1)], lowered_by: vec![AgentId(2)] };
    let rule = |excludes_revisers, requires_digest| {
        encode(&ApprovalRule { excludes_revisers, requires_digest, ..ApprovalRule::default() })
    };
    let confirmable = ApprovalRule { owner_may_confirm: true, ..ApprovalRule::default() };
    let (people, groups) = (vec![AgentId(4)], vec!["b".into()]);
    let named = Some(NamedApprovers { people, groups, is_fallback: false });
    let need = policy::GroupNeed { group: "a".into(), count: 1, escalation: None, named };
    let cases = [
        (encode(&origin), "8202f5"),
        (encode(&rejection), "83078202f5f5"),
        (encode(&involved), "8281018102"),
        (encode(&VoteOrigin { is_confirmation: true, ..origin }), "8302f5f5"),
        (encode(&confirmable), "870180f4f480f6f5"),
        (encode(&need), "84616101f6828104816162"),
        (rule(false, false), "820180"),
        (rule(true, false), "830180f5"),
        (rule(true, true), "840180f5f5"),
        (encode(&RuleKind::ReviserMayApprove(false)), "821681f4"),
        (encode(&RuleKind::RequireDigest(true)), "821781f5"),
        (encode(&PeopleRefusal::Excluded(IntentId(3), Exclusion::Lowered)), "8214820301"),
    ];
    for (bytes, expected) in cases {
        assert_eq!(hex(&bytes), expected);
    }
}
