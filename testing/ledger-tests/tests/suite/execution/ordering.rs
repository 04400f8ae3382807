//! Ordered execution: intents with the same key run serially, and do not delay others.

use ledger::forms::Reply;
use ledger::forms::execution::AttemptEnd;
use ledger::query;
use types::{Destination, Digest, Effect, ExecuteWhen, IntentId};

use crate::support::phone::Scene;
use crate::support::{self, NS, http_destination, word};

/// A phone line that calls the leads of each region serially.
fn scene(execute: ExecuteWhen) -> Scene {
    let mut scene = Scene::of(true);
    let digest = Digest::of(b"in order");
    let order_by = Some("region".into());
    let ordered = Destination { execute, digest, order_by, ..http_destination("phone", true) };
    scene.node.apply_destinations(vec![ordered]);
    scene
}

fn allowed(scene: &mut Scene, lead: u64, region: &str) -> IntentId {
    let payload = serde_json::json!({ "lead": lead, "region": region });
    let request = serde_json::json!({
        "resource": "phone", "payload": payload, "expires_in_ms": 3_600_000,
    });
    let reply = scene.node.submit(scene.agent, &request);
    assert_eq!(word(&reply), "allowed");
    support::accepted(&reply)
}

fn waits_for(scene: &Scene, intent: IntentId) -> Option<IntentId> {
    query::before_it(&scene.node.state, NS, &scene.node.head(intent)).unwrap()
}

#[test]
fn one_is_on_its_way_and_the_oldest_comes_next() {
    let mut scene = scene(ExecuteWhen::OnApproval);
    let [first, second, third] = [1, 2, 3].map(|lead| allowed(&mut scene, lead, "eu"));
    let elsewhere = allowed(&mut scene, 4, "us");
    assert_eq!((waits_for(&scene, third), waits_for(&scene, second)), (Some(first), Some(first)));
    assert_eq!(scene.claim(third), Err("refused: NotAllowed".into()));
    let order = scene.claim(first).unwrap();
    scene.claim(elsewhere).unwrap();
    assert_eq!(scene.claim(second), Err("refused: NotAllowed".into()), "it is not over");

    // An intent in doubt keeps the turn until it has ended.
    scene.node.report_attempt(order.id, AttemptEnd::InDoubt);
    assert_eq!(waits_for(&scene, second), Some(first));
    let order = scene.claim(first).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Succeeded);
    assert_eq!((waits_for(&scene, second), waits_for(&scene, third)), (None, Some(second)));

    // An intent that is given back is next again; one that fails lets the others continue.
    let order = scene.claim(second).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::NotStarted);
    assert_eq!((waits_for(&scene, second), waits_for(&scene, third)), (None, Some(second)));
    let order = scene.claim(second).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Failed(Effect::None));
    scene.claim(third).unwrap();
}

#[test]
fn what_ends_without_its_turn_holds_up_nobody() {
    let mut scene = scene(ExecuteWhen::OnApproval);
    let [first, second] = [1, 2].map(|lead| allowed(&mut scene, lead, "eu"));
    scene.node.wait_ms(3_600_000);
    let late = allowed(&mut scene, 3, "eu");
    scene.node.tick();
    assert_eq!((scene.phase(first), scene.phase(second)), ("expired", "expired"));
    assert_eq!(waits_for(&scene, late), None);
    scene.claim(late).unwrap();
}

#[test]
fn what_runs_on_request_goes_in_the_order_of_requests() {
    let mut scene = scene(ExecuteWhen::OnRequest);
    let [first, second] = [1, 2].map(|lead| allowed(&mut scene, lead, "eu"));
    let orders = [second, first].map(|intent| scene.ask(intent));
    assert_eq!(scene.begin(&orders[0]), "claimed");
    assert_eq!(scene.begin(&orders[1]), "refused: NotAllowed");
    let done = scene.node.report_attempt(orders[0].id, AttemptEnd::Succeeded);
    assert!(matches!(done, Reply::Order(_)), "{done:?}");
    assert_eq!(scene.begin(&orders[1]), "claimed");
}

#[test]
fn a_write_that_a_former_leader_never_sent_waits_in_its_place() {
    for (level, waits_if_unreachable, was_sent, phase) in [
        (16, true, false, "allowed"),
        (16, true, true, "in_doubt"),
        (16, false, false, "in_doubt"),
        (17, false, false, "allowed"),
        (17, false, true, "in_doubt"),
    ] {
        let mut scene = Scene::of(true);
        let (digest, order_by) = (Digest::of(b"waits"), Some("region".into()));
        let phone = http_destination("phone", true);
        let phone = Destination { digest, order_by, waits_if_unreachable, ..phone };
        scene.node.send(Some(support::ADMIN), ledger::forms::Command::RaiseFeatureLevel(level));
        scene.node.apply_destinations(vec![phone]);
        let [first, second] = [1, 2].map(|lead| allowed(&mut scene, lead, "eu"));
        let mut order = scene.claim(first).unwrap();
        if was_sent {
            scene.node.report_attempt(order.id, AttemptEnd::InDoubt);
            order = scene.claim(first).unwrap();
        }
        scene.epoch = scene.node.take_over();
        scene.node.report_attempt(order.id, AttemptEnd::NotStarted);
        assert_eq!((scene.phase(first), waits_for(&scene, second)), (phase, Some(first)));
        scene.claim(first).unwrap();
    }
}
