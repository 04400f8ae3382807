//! Feature level 12: a submit that claims its intent, or that refuses twins.

use ledger::forms::execution::SubmitClaim;
use ledger::forms::table::Table;
use ledger::forms::{Command, Reply};
use ledger::query;
use proptest::prelude::*;
use serde_json::{Value, json};
use types::limits::{TWINS_INDEXED_MAX, TWINS_LISTED_MAX};
use types::*;

use super::repeats::{call, cluster, rows};
use crate::support::{ADMIN, NS, Node, accepted};

fn claiming(node: &mut Node, request: &Value) -> Command {
    let mut submit = node.submission(request);
    submit.claim = Some(Box::new(SubmitClaim {
        execution: ExecutionId(submit.intent.0),
        token_hash: Digest::of(b"token"),
        token_sealed: b"sealed".to_vec(),
        lease_ms: Some(5_000),
        nonce: Digest::of(b"nonce"),
        target_key: None,
    }));
    Command::Submit(Box::new(submit))
}

/// A held call. Its process is in the metadata, so that it joins no other.
fn held(records: u64, process: usize, refuses_twins: bool) -> Value {
    let mut request = call(records, false);
    request["metadata"] = json!({ "process": process });
    request["refuses_twins"] = json!(refuses_twins.then_some(true));
    request
}

/// A claimed intent, a refused twin of it, and its end.
pub(crate) fn golden_log() -> Node {
    let (mut node, agent, _) = cluster(12);
    let command = claiming(&mut node, &call(1, true));
    let intent = accepted(&node.send(Some(agent), command));
    let refused = node.submit(agent, &held(1, 2, true));
    assert_eq!(refused, Reply::Twins { twins: vec![intent], is_complete: true });
    node.report_order(Some(agent), ExecutionId(intent.0), None, true);
    accepted(&node.submit(agent, &held(2, 2, true)));
    node
}

#[test]
fn a_submit_that_is_sent_again_inside_the_cluster_claims_nothing_more() {
    for (records, phase, attempts) in [(1, Phase::Claimed, 1), (2, Phase::Allowed, 0)] {
        let (mut node, agent, person) = cluster(12);
        let command = claiming(&mut node, &call(records, true));
        let intent = accepted(&node.send(Some(agent), command.clone()));
        node.approve(person, intent, None);
        assert_eq!(accepted(&node.send(Some(agent), command)), intent);
        assert_eq!((node.head(intent).phase, node.head(intent).attempts), (phase, attempts));
        let order = query::order(&node.state, NS, ExecutionId(intent.0)).unwrap();
        assert_eq!(order.is_some(), attempts == 1);
    }
}

#[test]
fn twins_from_before_the_level_are_found_and_nothing_passes_until_all_are_indexed() {
    let (mut node, agent, person) = cluster(11);
    let sizes = (2..).take(2 * TWINS_INDEXED_MAX + 1);
    let older: Vec<_> =
        sizes.map(|n| (n, accepted(&node.submit(agent, &held(n, 1, false))))).collect();
    node.revise(person, older[0].1, &call(500, false)["payload"]);
    node.send(Some(ADMIN), Command::RaiseFeatureLevel(12));
    assert_eq!(rows(&node, Table::Twins), 0);
    for _ in 0..2 {
        let refused = node.submit(agent, &held(400, 2, true));
        assert_eq!(refused, Reply::Twins { twins: Vec::new(), is_complete: false });
    }
    accepted(&node.submit(agent, &held(400, 2, true)));
    for (records, intent) in older {
        let refused = node.submit(agent, &held(records, 2, true));
        assert_eq!(refused, Reply::Twins { twins: vec![intent], is_complete: true });
    }
}

#[test]
fn a_submit_joins_its_only_twin_and_is_refused_once_it_has_another() {
    let (mut node, agent, _) = cluster(12);
    let mut request = held(2, 1, true);
    request["join"] = json!(true);
    let first = accepted(&node.submit(agent, &request));
    let again = node.submit(agent, &request);
    assert!(matches!(&again, Reply::Joined(open) if open.id == first), "{again:?}");
    let other = accepted(&node.submit(agent, &held(2, 2, false)));
    let twins = vec![first.min(other), first.max(other)];
    assert_eq!(node.submit(agent, &request), Reply::Twins { twins, is_complete: true });
}

#[test]
fn a_refusal_says_when_it_cannot_name_all_twins() {
    let (mut node, agent, _) = cluster(12);
    for open in 1..=TWINS_LISTED_MAX + 1 {
        accepted(&node.submit(agent, &held(2, open, false)));
        let Reply::Twins { twins, is_complete } = node.submit(agent, &held(2, 0, true)) else {
            panic!("a call with {open} twins was accepted")
        };
        assert_eq!(
            (twins.len(), is_complete),
            (open.min(TWINS_LISTED_MAX), open <= TWINS_LISTED_MAX)
        );
    }
}

proptest! {
    /// The twins of a call are exactly the open intents of its agent with its payload, and the
    /// index is empty once all have ended.
    #[test]
    fn a_refusal_names_the_open_twins(
        steps in prop::collection::vec((0..3_u8, 0..2_usize, 2..4_u64), 0..TWINS_LISTED_MAX),
    ) {
        let (mut node, first, person) = cluster(12);
        let agents = [first, node.register("other", Role::Agent, None)];
        let mut open: Vec<((usize, u64), IntentId)> = Vec::new();
        for (process, (action, agent, records)) in steps.into_iter().enumerate() {
            if action == 0 && !open.is_empty() {
                node.reject(person, open.remove(0).1);
                continue;
            }
            let twins = open.iter().filter(|(call, _)| *call == (agent, records));
            let twins: Vec<IntentId> = twins.map(|(_, intent)| *intent).collect();
            let reply = node.submit(agents[agent], &held(records, process, action == 1));
            if action == 1 && !twins.is_empty() {
                prop_assert_eq!(reply, Reply::Twins { twins, is_complete: true });
            } else {
                open.push(((agent, records), accepted(&reply)));
            }
        }
        for (_, intent) in open {
            node.reject(person, intent);
        }
        prop_assert_eq!(rows(&node, Table::Twins), 0);
    }
}

#[test]
fn a_repeat_window_begins_when_its_intent_ends_and_leaves_no_row() {
    let (mut node, agent, _) = cluster(16);
    let send = |node: &mut Node| {
        let Command::Submit(mut submit) = claiming(node, &call(1, true)) else { unreachable!() };
        submit.repeats = Some(ledger::forms::intents::Repeats { window_ms: 10_000, key: None });
        node.send(Some(agent), Command::Submit(submit))
    };
    let intent = accepted(&send(&mut node));
    node.pass(100_000);
    assert!(matches!(send(&mut node), Reply::Joined(open) if open.phase == Phase::InDoubt));
    node.report_order(Some(agent), ExecutionId(intent.0), None, true);
    node.pass(9_000);
    assert!(matches!(send(&mut node), Reply::Duplicate(found) if found.first == intent));
    node.pass(100_000);
    assert_eq!(rows(&node, Table::IdempotencyKeys), 0);
    assert_ne!(accepted(&send(&mut node)), intent);
}
