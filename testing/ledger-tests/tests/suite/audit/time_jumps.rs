//! Retention after a jump of log time, and an operator's confirmation of one.

use ledger::forms::cluster::{ChangeCluster, ClusterChange};
use ledger::forms::table::{self, Meta};
use ledger::forms::{Command, Reply};
use ledger::query;
use serde_json::json;
use types::codec::encode;
use types::{IntentId, LogTime, Role};

use crate::support::{ADMIN, Node, accepted, replay};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

const POLICY: &str = "gate: {retain_payload_days: 1}
gates: [{name: mail, resource: mail, policies: [require_approval: always]}]";

fn with_ended_intent(level: u32) -> (Node, IntentId) {
    let mut node = Node::with_policies(&[("gates.yaml", POLICY)]);
    node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
    let agent = node.register("bot", Role::Agent, None);
    let intent = accepted(&node.submit(agent, &json!({"resource": "mail", "payload": {}})));
    node.reject(ADMIN, intent);
    (node, intent)
}

fn is_erased(node: &Node, intent: IntentId) -> bool {
    node.kinds(intent).contains(&"intent_redacted")
}

#[test]
#[rustfmt::skip]
fn retention_waits_a_day_after_a_gap_of_days() {
    let cases: [(u32, &[u64], bool); 5] = [
        // level, gaps between entries, erased
        (16, &[2 * DAY_MS - 1],           true),
        (16, &[2 * DAY_MS],               false),
        (16, &[365 * DAY_MS, DAY_MS - 1], false),
        (16, &[365 * DAY_MS, DAY_MS],     true),
        (15, &[365 * DAY_MS],             true),
    ];
    for (level, gaps, expected) in cases {
        let (mut node, intent) = with_ended_intent(level);
        gaps.iter().for_each(|gap| node.pass(*gap));
        assert_eq!(is_erased(&node, intent), expected, "level {level}, {gaps:?}");
        assert!(replay(&node.entries, usize::MAX) == node.state);
    }
}

#[test]
fn only_an_operator_moves_log_time_and_only_forward() {
    let (mut node, intent) = with_ended_intent(16);
    let reviewer = node.register("rita", Role::Reviewer, None);
    let (before, later) = (node.now, node.now.plus_ms(365 * DAY_MS));
    for (key, time, expected) in
        [(reviewer, later, before), (ADMIN, later, later), (ADMIN, before, later)]
    {
        let reply = node.send(Some(key), Command::ChangeCluster(ChangeCluster::ConfirmTime(time)));
        assert_eq!(reply == Reply::Done, key == ADMIN);
        assert_eq!(query::log_time(&node.state).unwrap(), expected);
    }
    node.pass(365 * DAY_MS);
    assert!(is_erased(&node, intent), "retention does not wait after a confirmed jump");
    assert!(replay(&node.entries, usize::MAX) == node.state);
}

#[test]
fn stored_forms_keep_their_bytes() {
    assert_eq!(encode(&ChangeCluster::ConfirmTime(LogTime(7))), [0x82, 8, 0x81, 7]);
    assert_eq!(encode(&ClusterChange::ConfirmTime), [5]);
    assert_eq!(table::meta(Meta::RetentionPause).last(), Some(&12));
}
