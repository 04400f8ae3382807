//! Standing approvals: exact limits, the same quorum, one kind of intent.

use types::limits::GRANTS_OF_ONE_MAX;

use super::*;
use crate::support::postgres_destination;

impl Scene {
    /// One that reviewer 0 has approved.
    fn standing(&mut self, intents: u64, records: Option<u64>) -> StandingId {
        let like = self.held();
        let (id, create) = self.new_standing(like, intents, records);
        assert_eq!(self.send(0, create), "done");
        id
    }

    fn phases(&mut self, sizes: &[usize]) -> Vec<String> {
        sizes.iter().map(|size| word(&self.submit(&records(*size)))).collect()
    }
}

#[test]
fn its_limits_are_exact_and_each_use_names_it() {
    let mut scene = Scene::new("1");
    let id = scene.standing(3, Some(10));
    assert_eq!(scene.phases(&[6, 5, 3, 2]), ["allowed", "held", "allowed", "held"]);
    let last = accepted(&scene.submit(&records(1)));
    assert_eq!(scene.phases(&[1]), ["held"]);
    assert_eq!(scene.node.head(last).standing, Some(id));
    let trail = query::trail(&scene.node.state, NS, last, None, 9).unwrap().entries;
    assert_eq!(
        trail[1].0.body,
        LeafBody::People(LeafPeople::StandingApplied(id, 3, 1, None).into())
    );

    scene.standing(2, None);
    let entry: Vec<_> = (0..5).map(|_| scene.submission(&records(900))).collect();
    let entry: Vec<_> =
        entry.into_iter().map(|one| scene.node.envelope(Some(scene.agent), one)).collect();
    let phases: Vec<_> = scene.node.commit(&entry).iter().map(word).collect();
    assert_eq!(phases, ["allowed", "allowed", "held", "held", "held"]);
}

#[test]
fn it_covers_nothing_else() {
    type Other = fn(&mut Scene, StandingId) -> Value;
    let cases: [(&str, Other, &str); 9] = [
        ("nothing", |_, _| records(3), "allowed"),
        ("fields", |_, _| json!({ "records": [{ "id": 1, "email": "a" }] }), "held"),
        ("a block", |_, _| json!({ "records": [{ "id": 1, "phone": "forbidden" }] }), "blocked"),
        (
            "agent",
            |scene, _| {
                (scene.agent = scene.node.register("other", Role::Agent, None), records(2)).1
            },
            "held",
        ),
        ("revoked", |scene, id| (scene.send(3, revoke_standing(id)), records(2)).1, "held"),
        ("expired", |scene, _| (scene.node.wait_ms(HOUR_MS), records(2)).1, "held"),
        (
            "its approver",
            |scene, _| {
                (scene.node.set_status(scene.people[0], AgentStatus::Suspended), records(2)).1
            },
            "held",
        ),
        (
            "rules",
            |scene, _| (scene.node.apply_policies(&[("gates.yaml", &gates("2"))]), records(2)).1,
            "held",
        ),
        (
            "a comment",
            |scene, _| {
                (
                    scene.node.apply_policies(&[("gates.yaml", &format!("# new\n{}", gates("1")))]),
                    records(2),
                )
                    .1
            },
            "allowed",
        ),
    ];
    for (what, other, expected) in cases {
        let mut scene = Scene::new("1");
        let id = scene.standing(9, None);
        let payload = other(&mut scene, id);
        assert_eq!(word(&scene.submit(&payload)), expected, "{what}");
    }
}

#[test]
fn it_needs_the_approvals_that_its_intents_would() {
    let mut scene = Scene::new("{all_of: [{group: a}, {group: b}]}");
    scene.group("a", &[0, 1], &[]);
    scene.group("b", &[2], &[]);
    let id = scene.standing(9, None);
    let approve =
        || Command::ChangeStanding(ChangeStanding::Approve(id, Identities::default(), None).into());
    assert_eq!([0, 1].map(|person| scene.send(person, approve())), ["done", "refused: NotNeeded"]);
    assert_eq!(scene.phases(&[2]), ["held"]);
    scene.send(2, approve());
    assert_eq!(scene.phases(&[2]), ["allowed"]);
    scene.group("b", &[3], &[]);
    assert_eq!(scene.phases(&[2]), ["held"]);
}

#[test]
fn nobody_gives_one_for_their_own_agent_or_for_what_cannot_be_counted() {
    let mut scene = Scene::new("1");
    let file = json!("data:application/pdf;base64,JVBERi0x/////w==");
    for payload in [json!({ "sql": "DELETE FROM t WHERE a > 1" }), file] {
        let uncounted = accepted(&scene.submit(&payload));
        let (_, create) = scene.new_standing(uncounted, 1, None);
        assert_eq!(scene.send(0, create), "refused: NotCoverable", "{payload}");
    }
    scene.agent = scene.node.register("owned", Role::Agent, Some("r0"));
    let owned = scene.held();
    let (_, create) = scene.new_standing(owned, 1, None);
    assert_eq!(scene.send(0, create), "refused: SelfApproval");
    assert!(query::standing_approvals(&scene.node.state, NS, None).unwrap().is_empty());
}

#[test]
fn a_node_that_does_not_know_it_yet_is_asked_for_the_shape() {
    let mut scene = Scene::new("1");
    scene.standing(1, None);
    let request = json!({ "resource": "crm", "payload": records(2) });
    assert!(matches!(scene.node.submit(scene.agent, &request), Reply::FactsNeeded { .. }));
    assert_eq!(scene.phases(&[2]), ["allowed"]);
    assert_eq!(word(&scene.node.submit(scene.agent, &request)), "held");
}

#[test]
fn with_a_target_it_covers_only_what_loses_no_more_than_was_seen() {
    let mut scene = Scene::new("1");
    scene.node.apply_destinations(vec![postgres_destination("crm")]);
    let epoch = scene.node.take_over();
    let read = |scene: &mut Scene, cleared_fields, unknown| {
        let intent = scene.held();
        let counts = DiffCounts { records: 2, cleared_fields, unknown, ..DiffCounts::default() };
        let rows = Some(RowsRead { chunks: 0, digest: Digest([1; 32]), counts });
        let shape = Some(Outline::of(&Payload::Json(records(2)), None).shape);
        let facts = Some(policy::Facts { shape, ..scene.node.facts_with_rows(intent, records(2)) });
        let reading = Reading { epoch, intent, revision: 1, number: 1 };
        let end =
            EndReading { reading, rows, fault: None, facts, is_invalid: false, may_pass: false };
        assert_eq!(scene.node.send(None, Command::EndReading(end.into())), Reply::Done);
        scene.node.head(intent)
    };
    let like = read(&mut scene, 0, 0).id;
    let (id, create) = scene.new_standing(like, 9, None);
    assert_eq!(scene.send(0, create), "done");
    let found =
        [(0, 0), (1, 0), (0, 1)].map(|(cleared, unknown)| read(&mut scene, cleared, unknown));
    let found = found.map(|head| (head.phase, head.standing));
    assert_eq!(found, [(Phase::Allowed, Some(id)), (Phase::Held, None), (Phase::Held, None)]);
}

#[test]
fn ended_ones_make_room_and_active_ones_do_not() {
    let mut scene = Scene::new("1");
    let like = scene.held();
    let create = |scene: &mut Scene| {
        let (id, create) = scene.new_standing(like, 1, None);
        (id, scene.send(0, create))
    };
    let made: Vec<_> = (0..=GRANTS_OF_ONE_MAX).map(|_| create(&mut scene)).collect();
    assert_eq!(made[GRANTS_OF_ONE_MAX].1, "refused: GrantsFull");
    scene.send(0, revoke_standing(made[7].0));
    assert_eq!(create(&mut scene).1, "done");
    let stored = query::standing_approvals(&scene.node.state, NS, None).unwrap();
    assert!(stored.len() == GRANTS_OF_ONE_MAX && stored.iter().all(|row| row.id != made[7].0));
}

#[test]
fn nobody_adds_an_approval_once_the_example_is_revised_or_rejected() {
    type Change = fn(&mut Scene, IntentId) -> Reply;
    let changes: [Change; 2] = [
        |scene, like| scene.node.revise(scene.people[0], like, &json!({ "note": "harmless" })),
        |scene, like| scene.node.reject(scene.people[2], like),
    ];
    for change in changes {
        let mut scene = Scene::new("2");
        let like = scene.held();
        let (id, create) = scene.new_standing(like, 9, None);
        scene.send(0, create);
        change(&mut scene, like);
        let approve = ChangeStanding::Approve(id, Identities::default(), None);
        assert_eq!(scene.send(1, Command::ChangeStanding(approve.into())), "refused: NotCoverable");
    }
}

#[test]
fn its_votes_must_meet_the_rule_of_each_intent() {
    let cases = [
        // The feature level, the rule for large intents, and the phase of a large one.
        (15, "2", "allowed"),
        (16, "2", "held"),
        (16, "{group: others, count: 1}", "held"),
        (16, "{group: own, count: 1}", "allowed"),
    ];
    for (level, rule, large) in cases {
        let mut scene = Scene::new("1");
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
        scene.group("own", &[0], &[]);
        scene.group("others", &[1], &[]);
        let stricter = format!(
            "gates: [{{name: large, resource: crm, when: count > 5, \
             policies: [{{require_approvals: {rule}}}]}}]"
        );
        scene.node.apply_policies(&[("gates.yaml", &gates("1")), ("large.yaml", &stricter)]);
        scene.standing(9, None);
        assert_eq!(scene.phases(&[5, 6]), ["allowed", large], "{rule} at level {level}");
    }
}
