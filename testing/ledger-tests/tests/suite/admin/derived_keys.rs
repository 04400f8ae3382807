//! Keys that a restored cluster derives again, and when they replace the precaution for keys.

use ledger::decide::is_precaution;
use ledger::forms::cluster::{ChangeCluster, RestoreCluster, RestoreOptions};
use ledger::forms::execution::AttemptEnd;
use ledger::forms::{Command, Reply};
use ledger::query;
use serde_json::{Value, json};
use types::Feature;
use types::limits::CONNECTOR_TIMEOUT_MS_MAX;
use types::*;

use crate::admin::restore::{command, unfreeze};
use crate::support::phone::Scene;
use crate::support::{ADMIN, NS, accepted, http_destination, word};

const GATES: &str = "gates: [{name: calls, resource: phone, policies: [require_approval_over: 2]}]";
const HOUR_MS: u64 = 3_600_000;
const LIFETIME_MS: u64 = 2 * HOUR_MS;

fn destination(change: impl FnOnce(&mut HttpTarget)) -> Destination {
    let mut destination = http_destination("phone", true);
    let Connector::Http(target) = &mut destination.connector else { unreachable!() };
    (target.derives_key, target.key_lives_ms) = (true, Some(LIFETIME_MS));
    change(target);
    destination.digest = Digest::of(&codec::encode(&destination.connector));
    destination
}

fn scene(first: Destination) -> Scene {
    let mut scene = Scene::of(true);
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::DerivedKeys.level()));
    scene.node.apply_policies(&[("gates.yaml", GATES)]);
    scene.node.apply_destinations(vec![first]);
    scene
}

/// Restores the cluster an hour later, and lets it take over.
fn restore(scene: &mut Scene, node: u64) {
    scene.node.wait_ms(HOUR_MS);
    scene.node.proposer = NodeId(node);
    let restore = RestoreCluster { options: Some(RestoreOptions::default()), ..command(node) };
    assert_eq!(scene.node.send(None, Command::RestoreCluster(Box::new(restore))), Reply::Done);
    scene.epoch = scene.node.take_over();
    unfreeze(scene, ADMIN);
}

fn request(key: &str, lead: u64) -> Value {
    json!({
        "resource": "phone",
        "payload": { "lead": lead },
        "idempotency_key": key,
        "expires_in_ms": 9 * HOUR_MS,
    })
}

fn submit(scene: &mut Scene, key: &str) -> Reply {
    scene.node.submit(scene.agent, &request(key, 1))
}

#[test]
fn key_follows_from_the_callers_key_and_the_content_alone() {
    let key_of = |is_restored: bool, request: &Value| {
        let mut scene = scene(destination(|_| {}));
        if is_restored {
            restore(&mut scene, 4);
        }
        let id = accepted(&scene.node.submit(scene.agent, request));
        query::content(&scene.node.state, NS, id, 1).unwrap().target_key.map(|key| key.header())
    };
    let lost = key_of(false, &request("a", 1));
    // Targets have seen this key, so every later release must derive the same.
    assert_eq!(lost.as_deref(), Some("key_7671f18ddb7ae0325635383744fc281f"));
    assert_eq!(key_of(true, &request("a", 1)), lost);
    assert_ne!(key_of(true, &request("b", 1)), lost);
    assert_ne!(key_of(true, &request("a", 2)), lost);
    assert_eq!(key_of(true, &json!({ "resource": "phone", "payload": { "lead": 1 } })), None);
}

#[test]
#[rustfmt::skip]
fn precaution_is_skipped_only_if_the_target_would_recognise_a_lost_write() {
    type Change = fn(&mut HttpTarget);
    let (same, by_id): (Change, Change) = (|_| {}, |target| target.derives_key = false);
    let cases: [(Change, Change, &str); 7] = [
        // The restored document, the current one, and the phase.
        (same,  same,                                               "allowed"),
        (same,  |target| target.timeout_ms += 1,                    "allowed"),
        (by_id, same,                                               "held"),
        (same,  by_id,                                              "held"),
        (same,  |target| target.url += "v2",                        "held"),
        (same,  |target| target.key_lives_ms = Some(HOUR_MS),       "held"),
        (|target| target.key_lives_ms = Some(HOUR_MS), same,        "held"),
    ];
    for (case, (restored, current, phase)) in cases.into_iter().enumerate() {
        let mut scene = scene(destination(restored));
        restore(&mut scene, 4);
        scene.node.apply_destinations(vec![destination(current)]);
        assert_eq!(word(&submit(&mut scene, "a")), phase, "case {case}");
    }
}

#[test]
fn a_key_without_a_stated_lifetime_is_trusted_for_an_hour_after_the_first_call() {
    let safe = Feature::SafeDefaults.level();
    let cases = [(safe - 1, None, true), (safe, None, false), (safe, Some(LIFETIME_MS), true)];
    for (level, stated, is_repeated) in cases {
        let mut scene = scene(destination(|target| target.key_lives_ms = stated));
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
        scene.node.apply_policies(&[("gates.yaml", GATES)]);
        let intent = accepted(&submit(&mut scene, "a"));
        for _ in 0..2 {
            let order = scene.claim(intent).unwrap();
            scene.node.report_attempt(order.id, AttemptEnd::InDoubt);
            scene.node.wait_ms(HOUR_MS * 2 / 3);
        }
        assert_eq!(scene.claim(intent).is_ok(), is_repeated, "{stated:?} at level {level}");
    }
}

#[test]
fn precaution_stays_an_hour_after_the_loss_if_no_key_lifetime_is_stated() {
    let safe = Feature::SafeDefaults.level();
    for (level, phase) in [(safe - 1, "allowed"), (safe, "held")] {
        let mut scene = scene(destination(|target| target.key_lives_ms = None));
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
        scene.node.apply_policies(&[("gates.yaml", GATES)]);
        restore(&mut scene, 4);
        assert_eq!(word(&submit(&mut scene, "a")), phase, "level {level}");
    }
}

#[test]
fn precaution_stays_for_a_new_agent_and_for_the_losses_of_an_earlier_restore() {
    let mut scene = scene(destination(|_| {}));
    restore(&mut scene, 4);
    let again = scene.node.register("bot again", Role::Agent, None);
    assert_eq!(word(&scene.node.submit(again, &request("a", 1))), "held");
    restore(&mut scene, 5);
    assert_eq!(word(&submit(&mut scene, "a")), "held");
}

#[test]
fn intent_is_held_at_its_claim_once_its_key_no_longer_protects_it() {
    let changes: [fn(&mut Scene); 2] = [
        |scene| scene.node.wait_ms(HOUR_MS - u64::from(CONNECTOR_TIMEOUT_MS_MAX)),
        |scene| _ = scene.node.apply_destinations(vec![http_destination("phone", false)]),
    ];
    for change in changes {
        let mut scene = scene(destination(|_| {}));
        restore(&mut scene, 4);
        let [early, late, last] = ["a", "b", "c"].map(|key| accepted(&submit(&mut scene, key)));
        scene.claim(early).unwrap();
        change(&mut scene);
        scene.claim(late).unwrap_err();
        assert_eq!(scene.phase(late), "held");
        let reasons = query::content(&scene.node.state, NS, late, 1).unwrap().decision.reasons;
        assert!(is_precaution(&reasons[0].rule, &reasons[0].message));
        let digest = Some(scene.node.head(late).approval.digest);
        scene.node.approve(scene.person, late, digest);
        scene.claim(late).unwrap();
        scene.node.send(Some(ADMIN), Command::ChangeCluster(ChangeCluster::EndPrecaution));
        scene.claim(last).unwrap();
    }
}

#[test]
fn doubt_is_not_retried_after_the_target_has_forgotten_the_lost_write() {
    for (wait_ms, is_retried) in [(0, true), (HOUR_MS, false)] {
        let mut scene = scene(destination(|_| {}));
        restore(&mut scene, 4);
        let intent = accepted(&submit(&mut scene, "a"));
        let order = scene.claim(intent).unwrap();
        scene.node.report_attempt(order.id, AttemptEnd::InDoubt);
        scene.node.wait_ms(wait_ms);
        assert_eq!(scene.claim(intent).is_ok(), is_retried);
    }
}

#[test]
fn refusal_of_a_key_that_a_lost_write_may_have_used_leaves_a_doubt() {
    for (is_restored, phase) in [(false, "failed"), (true, "in_doubt")] {
        let mut scene = scene(destination(|_| {}));
        if is_restored {
            restore(&mut scene, 4);
        }
        let intent = accepted(&submit(&mut scene, "a"));
        while let Ok(order) = scene.claim(intent) {
            scene.node.report_attempt(order.id, AttemptEnd::Failed(Effect::None));
        }
        assert_eq!(scene.phase(intent), phase);
    }
}
