//! An agent repeats a call: under its key however late, or without it while the first is open.

use ledger::forms::intents::{Submit, SubmitIdentity};
use ledger::forms::table::{self, Table};
use ledger::forms::{Command, Reply, RequestKey};
use serde_json::{Value, json};
use types::*;

use crate::support::phone::issue;
use crate::support::{ADMIN, NS, Node, accepted, word};

const GATES: &str = "gates:
  - name: crm
    resource: crm
    policies:
      - require_approval_over: 1
";
const HOUR: u64 = 60 * 60 * 1_000;
const DAY: u64 = 24 * HOUR;

pub(super) fn cluster(level: u32) -> (Node, KeyId, KeyId) {
    let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
    node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
    let agent = node.register("bot", Role::Agent, None);
    let person = node.register("rita", Role::Reviewer, None);
    (node, agent, person)
}

pub(super) fn call(records: u64, join: bool) -> Value {
    let records: Vec<Value> = (0..records).map(|id| json!({ "id": id })).collect();
    let (payload, join) = (json!({ "records": records }), join.then_some(true));
    json!({ "resource": "crm", "payload": payload, "expires_in_ms": 30 * DAY, "join": join })
}

pub(super) fn rows(node: &Node, of: Table) -> usize {
    let prefix = table::prefix(NS, of);
    node.state.0.keys().filter(|key| key.starts_with(&prefix)).count()
}

/// A held intent with every part of a submit's identity.
pub(crate) fn golden_log() -> Node {
    let (mut node, agent, _) = cluster(17);
    let identity = SubmitIdentity {
        agent_key: Some(Digest([1; 32])),
        other_keys: vec![Digest([2; 32])],
        key_lifetime_ms: Some(30 * DAY),
        stated_metadata: Some(Digest([3; 32])),
        place: Some(Digest([4; 32])),
        numbered_keys: vec![Digest([7; 32])],
        lasting_payload: None,
        lasting_metadata: None,
    };
    let submit = Submit { identity: Some(Box::new(identity)), ..node.submission(&call(2, true)) };
    let mut envelope = node.envelope(Some(agent), Command::Submit(Box::new(submit)));
    let (digest, body) = (Digest([5; 32]), Digest([6; 32]));
    envelope.request_key = Some(RequestKey { digest, body, call: None });
    node.commit(&[envelope]);
    assert_eq!([Table::RequestKeys, Table::Joinable].map(|of| rows(&node, of)), [1, 2]);
    node
}

#[test]
fn a_key_lasts_until_a_day_after_its_intent_has_ended() {
    let (mut node, agent, person) = cluster(5);
    let first = node.submit_once(agent, "friday", &call(2, true));
    let intent = accepted(&first);
    assert_eq!(word(&node.submit_once(agent, "joined", &call(2, true))), "joined held");
    node.revise(person, intent, &call(3, false)["payload"]);
    for _ in 0..29 {
        node.pass(DAY);
    }
    let replayed = |node: &mut Node| {
        ["friday", "joined"].map(|key| word(&node.submit_once(agent, key, &call(2, true))))
    };
    let Reply::Replayed(again) = node.submit_once(agent, "friday", &call(2, true)) else {
        panic!()
    };
    let shown = |reply: Reply| match reply {
        Reply::Submitted(head, content) => (head.id, head.revision, head.approval, content),
        other => panic!("{other:?}"),
    };
    assert_eq!(shown(*again), shown(first));
    node.approve(person, intent, Some(node.head(intent).approval.digest));
    node.send(Some(agent), issue(intent));
    // A doubt is no end, however long it lasts.
    node.pass(40 * DAY);
    assert_eq!(node.head(intent).phase, Phase::InDoubt);
    node.report_order(Some(agent), node.head(intent).execution.unwrap(), None, true);
    node.pass(DAY - 1);
    assert_eq!(replayed(&mut node), ["replayed held", "replayed joined held"]);
    node.pass(DAY);
    let left = [Table::RequestKeys, Table::FirstAnswers, Table::Joinable].map(|of| rows(&node, of));
    assert_eq!(left, [0; 3]);
    assert_eq!(replayed(&mut node), ["held", "joined held"]);
}

#[test]
fn a_key_has_ended_before_the_tick_that_deletes_it() {
    let (mut node, agent, person) = cluster(5);
    let intent = accepted(&node.submit_once(agent, "key", &call(2, false)));
    node.wait_ms(5 * HOUR);
    node.reject(person, intent);
    node.wait_ms(DAY - 1);
    assert_eq!(word(&node.submit_once(agent, "key", &call(2, false))), "replayed held");
    node.wait_ms(1);
    assert_eq!(word(&node.submit_once(agent, "key", &call(2, false))), "held");
}

#[test]
fn keys_from_before_the_level_was_raised_last_as_long_and_earlier_ones_a_day() {
    for (raised, expected) in [(true, "replayed held"), (false, "held")] {
        let (mut node, agent, _) = cluster(4);
        node.submit_once(agent, "key", &call(2, false));
        assert_eq!(rows(&node, Table::Joinable), 0, "older nodes write no such row");
        if raised {
            node.send(Some(ADMIN), Command::RaiseFeatureLevel(5));
        }
        node.pass(3 * DAY);
        assert_eq!(word(&node.submit_once(agent, "key", &call(2, false))), expected);
    }
}

#[test]
fn an_equal_call_joins_in_every_open_phase_and_in_no_other() {
    let (mut node, agent, person) = cluster(5);
    let intent = accepted(&node.submit(agent, &call(2, false)));
    let joins = |node: &mut Node| match node.submit(agent, &call(2, true)) {
        Reply::Joined(open) if open.id == intent => open.phase.name().to_owned(),
        other => format!("another, {}", word(&other)),
    };
    assert_eq!(joins(&mut node), "held");
    node.approve(person, intent, None);
    assert_eq!(joins(&mut node), "allowed");
    node.send(Some(agent), issue(intent));
    assert_eq!(joins(&mut node), "claimed");
    node.pass(HOUR);
    assert_eq!(joins(&mut node), "in_doubt");
    node.report_order(Some(agent), node.head(intent).execution.unwrap(), None, true);
    assert_eq!(joins(&mut node), "another, held");
    assert_eq!(node.kinds(intent).iter().filter(|kind| **kind == "intent_joined").count(), 4);
}

#[test]
fn only_the_same_agents_same_call_joins_and_only_if_it_asks() {
    let (mut node, agent, _) = cluster(5);
    let other = node.register("other", Role::Agent, None);
    node.submit(agent, &call(2, true));
    let with = |name: &str, value: Value| {
        let mut request = call(2, true);
        request[name] = value;
        request
    };
    let cases = [
        (agent, with("expires_in_ms", json!(HOUR)), "joined held"),
        (agent, call(2, false), "held"),
        (other, call(2, true), "held"),
        (agent, call(3, true), "held"),
        (agent, with("trigger", json!("delete")), "held"),
        (agent, with("recordCount", json!(9)), "held"),
        (agent, with("idempotency_key", json!("k")), "held"),
        (agent, call(1, true), "allowed"),
        (agent, call(1, true), "joined allowed"),
    ];
    for (key, request, expected) in cases {
        assert_eq!(word(&node.submit(key, &request)), expected, "{request}");
    }
}

#[test]
fn what_has_expired_is_not_joined_and_a_resent_join_stays_one() {
    let (mut node, agent, person) = cluster(5);
    let intent = accepted(&node.submit(agent, &call(2, true)));
    let submit = node.submission(&call(2, true));
    let envelope = [node.envelope(Some(agent), Command::Submit(Box::new(submit)))];
    let first = node.commit(&envelope);
    node.reject(person, intent);
    assert_eq!(node.commit(&envelope), first, "a node sends it again after a leader change");
    accepted(&node.submit(agent, &call(2, true)));
    node.wait_ms(30 * DAY);
    assert_eq!(word(&node.submit(agent, &call(2, true))), "held", "although no tick has run");
}
