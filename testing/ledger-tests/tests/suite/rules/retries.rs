//! What ends the retries of a look-up outside the checker's histories, and their stored form.

use super::*;
use crate::support::http_destination;

#[test]
fn a_retry_releases_nothing_after_a_restore_or_a_revocation() {
    let nothing: fn(&mut Scene) = |_| {};
    let revoke: fn(&mut Scene) = |scene| scene.node.set_status(scene.agent, AgentStatus::Revoked);
    for (event, phase) in [(nothing, "allowed"), (revoke, "held"), (restore, "held")] {
        let rules = "{block_when: lookup.order == null}";
        let mut scene = Scene::new(rules);
        scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(16));
        let policy = gates(rules).replace("id: record.order", "id: record.order, retry_for: 1h");
        scene.node.apply_policies(&[("gates.yaml", &policy)]);
        scene.node.records.insert("o1".into(), LookupResult::Failed("down".into()));
        let intent = scene.submit(&json!({ "order": "o1" }));

        event(&mut scene);
        scene.node.records.insert("o1".into(), LookupResult::Found("{}".into()));
        let based_on = scene.node.head(intent).changed_index;
        let retry = RetryLookups { intent, based_on, facts: Some(scene.node.facts_of(intent)) };
        assert_eq!(scene.node.send(None, Command::RetryLookups(retry.into())), Reply::Done);
        assert_eq!(scene.phase(intent), phase);
        assert!(query::lookup_retries(&scene.node.state, 1).unwrap().is_empty());
    }
}

/// Two payments for one order, whose look-up fails only for the first one, if at all.
fn ordered_payments(first_answer: LookupResult) -> (Scene, [IntentId; 2]) {
    let rules = "{block_when: lookup.order == null}";
    let mut scene = Scene::new(rules);
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(16));
    let policy = gates(rules).replace("id: record.order", "id: record.order, retry_for: 1m");
    scene.node.apply_policies(&[("gates.yaml", &policy)]);
    let ordered = Destination { order_by: Some("order".into()), ..http_destination("pay", true) };
    scene.node.apply_destinations(vec![ordered]);
    let intents = [first_answer, LookupResult::Found("{}".into())].map(|answer| {
        scene.node.records.insert("o1".into(), answer);
        scene.submit(&json!({ "order": "o1" }))
    });
    (scene, intents)
}

fn waits_for(scene: &Scene, intent: IntentId) -> Option<IntentId> {
    query::before_it(&scene.node.state, NS, &scene.node.head(intent)).unwrap()
}

#[test]
fn an_ordered_write_keeps_its_place_until_it_is_left_to_reviewers() {
    for (outage_ms, phase) in [(0, "allowed"), (60_000, "held")] {
        let (mut scene, [intent, later]) = ordered_payments(LookupResult::Failed("down".into()));
        assert_eq!((scene.phase(later), waits_for(&scene, later)), ("allowed", Some(intent)));

        scene.node.wait_ms(outage_ms);
        let based_on = scene.node.head(intent).changed_index;
        let retry = RetryLookups { intent, based_on, facts: Some(scene.node.facts_of(intent)) };
        scene.node.send(None, Command::RetryLookups(retry.into()));
        assert_eq!(scene.phase(intent), phase);
        assert_eq!(waits_for(&scene, later), (phase == "allowed").then_some(intent));
    }
}

#[test]
fn ordered_writes_that_a_restore_puts_in_doubt_keep_their_places() {
    let (mut scene, restored) = ordered_payments(LookupResult::Found("{}".into()));
    restore(&mut scene);
    scene.node.send(None, Command::DoubtAll);
    let later = scene.submit(&json!({ "order": "o1" }));
    for intent in restored {
        assert_eq!((scene.phase(intent), waits_for(&scene, later)), ("in_doubt", Some(intent)));
        let resolve = Resolve { intent, succeeded: true, effect: None, reason: "paid".into() };
        scene.node.send(Some(ADMIN), Command::Resolve(resolve));
    }
    assert_eq!(waits_for(&scene, later), None);
}

#[test]
fn the_row_and_the_command_keep_their_bytes() {
    let row = LookupRetry {
        namespace: NamespaceId(1),
        intent: IntentId(2),
        lookups: vec!["o".into()],
        destination: "s".into(),
        until: LogTime(3),
        may_allow: true,
        is_approved: false,
    };
    assert_eq!(codec::encode(&row), b"\x86\x01\x02\x81\x61o\x61s\x03\xf5");
    let retry = RetryLookups { intent: IntentId(2), based_on: LogIndex(4), facts: None };
    let command = Command::RetryLookups(retry.into());
    assert_eq!(codec::encode(&command), b"\x82\x18\x5e\x81\x82\x02\x04");
}

fn restore(scene: &mut Scene) {
    let command = RestoreCluster {
        cluster_id: "d".repeat(32),
        node: NewNode { id: NodeId(4), incarnation: [9; 16] },
        from: CopyOf::Backup,
        last_index: LogIndex(9),
        by: "Ada".into(),
        reason: "the site burnt down".into(),
        salt: Salt([5; 32]),
        options: None,
    };
    scene.node.proposer = NodeId(4);
    assert_eq!(scene.node.send(None, Command::RestoreCluster(command.into())), Reply::Done);
}
