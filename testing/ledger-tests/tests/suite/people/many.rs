//! Decisions on many intents, and from Slack.

use super::*;

fn many(scene: &Scene, approves: bool, intents: &[IntentId]) -> Command {
    let intents = intents.iter().map(|intent| scene.selected(*intent)).collect();
    let many = DecideMany {
        approves,
        intents,
        reason: None,
        on_behalf_of: None,
        same: vec![],
        channel: None,
        requests_changes: None,
    };
    Command::DecideMany(many.into())
}

#[test]
fn each_intent_has_the_leaves_of_a_single_decision() {
    for approves in [true, false] {
        let mut scene = Scene::new("1");
        let [single, one, other, unlisted] = [(); 4].map(|()| scene.held());
        if approves {
            scene.approve(0, single);
        } else {
            scene.node.reject(scene.people[0], single);
        }
        assert_eq!(scene.send(0, many(&scene, approves, &[one, other])), "done");
        assert_eq!(
            [one, other].map(|intent| scene.node.kinds(intent)),
            [(); 2].map(|()| scene.node.kinds(single))
        );
        assert_eq!(scene.node.head(unlisted).phase, Phase::Held);
    }
}

#[test]
fn nothing_is_decided_if_one_has_changed() {
    type Change = fn(&mut Scene, IntentId);
    let cases: [(Change, &str); 3] = [
        (|scene, id| _ = scene.node.revise(scene.people[1], id, &records(1)), "DigestMismatch"),
        (|scene, id| _ = scene.approve(1, id), "NotHeld"),
        (|scene, id| _ = scene.node.reject(scene.people[1], id), "NotHeld"),
    ];
    for ((change, expected), approves) in
        cases.into_iter().flat_map(|case| [(case, true), (case, false)])
    {
        let mut scene = Scene::new("1");
        let intents = [(); 3].map(|()| scene.held());
        let command = many(&scene, approves, &intents);
        change(&mut scene, intents[1]);
        let leaves = query::tree_size(&scene.node.state).unwrap();
        let reply = scene.node.send(Some(scene.people[0]), command);
        let Reply::Refused(Refusal::SelectionChanged(changed)) = reply else { panic!("{reply:?}") };
        let changed: Vec<_> =
            changed.into_iter().map(|(id, why)| (id, word(&Reply::Refused(why)))).collect();
        assert_eq!(changed, [(intents[1], format!("refused: {expected}"))]);
        assert_eq!(query::tree_size(&scene.node.state).unwrap(), leaves);
    }
}

#[test]
fn a_list_names_each_intent_once_and_at_least_one() {
    let mut scene = Scene::new("2");
    let intent = scene.held();
    for list in [&[][..], &[intent, intent]] {
        assert_eq!(scene.send(0, many(&scene, true, list)), "refused: Invalid");
    }
    let by_the_agent = scene.node.send(Some(scene.agent), many(&scene, false, &[intent]));
    assert_eq!(word(&by_the_agent), "refused: Role");
}

#[test]
fn a_button_in_slack_is_the_vote_of_its_person() {
    let mut scene = Scene::new("2");
    let intent = scene.held();
    let press = |scene: &mut Scene, key| {
        let selected = scene.selected(intent);
        let press =
            DecideInSlack { person: id(key), approves: true, selected, reason: None, same: vec![] };
        word(&scene.node.send(None, Command::DecideInSlack(press.into())))
    };
    let [first, second, suspended, _] = scene.people;
    scene.node.set_status(suspended, AgentStatus::Suspended);
    let answers = [scene.agent, suspended, first, first].map(|key| press(&mut scene, key));
    assert_eq!(answers, ["refused: Role", "refused: Inactive", "vote 1 of 2", "vote 1 of 2"]);
    assert_eq!(scene.approve(0, intent), "vote 1 of 2");
    assert_eq!(press(&mut scene, second), "approved");
    let vote = ["slack_button_used", "approval_vote_recorded"];
    assert_eq!(scene.node.kinds(intent)[1..], [&vote[..], &vote, &["approved"]].concat());
}
