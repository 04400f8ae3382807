//! Rollbacks of guarded calls: who gets them, in which order, and how often.

use ledger::forms::Command;
use ledger::forms::execution::{ClaimOrder, IssueOrder, KeptStates, ReportOrder};
use ledger::forms::undo::RESTORE_MODE;
use ledger::query;
use types::*;

use crate::support::crm::{GATES, request};
use crate::support::worker::token;
use crate::support::{ADMIN, NS, Node, accepted, word};

fn states() -> KeptStates {
    KeptStates { function: "f".into(), before: "70".into(), after: "1".into() }
}

fn report(node: &mut Node, intent: IntentId, effect: Option<Effect>, states: Option<KeptStates>) {
    let report = ReportOrder {
        execution: node.head(intent).execution.unwrap(),
        token: None,
        succeeded: effect.is_none(),
        effect,
        result: None,
        executed_at: None,
        doubt: None,
        states: states.map(Box::new),
    };
    node.send(Some(ADMIN), Command::ReportOrder(Box::new(report)));
}

fn write(node: &mut Node, batch: u64) -> IntentId {
    let call = accepted(&node.submit(ADMIN, &request(1, batch)));
    node.order_for(ADMIN, call, 60_000);
    report(node, call, None, Some(states()));
    call
}

fn roll_back(node: &mut Node, call: IntentId) -> (IntentId, String) {
    let mut submit = node.submission(&request(1, 0));
    submit.proposal.undoes = Some(call);
    (submit.intent, word(&node.send(Some(ADMIN), Command::Submit(Box::new(submit)))))
}

fn issue(intent: IntentId) -> IssueOrder {
    let execution = ExecutionId(intent.0);
    let (mode, token_hash, token_sealed) = (RESTORE_MODE.into(), token(execution), Vec::new());
    IssueOrder {
        intent,
        execution,
        mode,
        token_hash,
        token_sealed,
        facts: None,
        lease_ms: None,
        starter: None,
    }
}

fn restore(node: &mut Node, intent: IntentId) -> Phase {
    let claim = ClaimOrder { issue: issue(intent), lease_ms: 60_000 };
    node.send(Some(ADMIN), Command::ClaimOrder(Box::new(claim)));
    node.head(intent).phase
}

fn offered(node: &Node, function: &str) -> Option<IntentId> {
    let (destinations, allowed, restores) = (Vec::new(), Vec::new(), vec![function.to_owned()]);
    let sought = query::ClaimFilter { namespace: NS, destinations, allowed, restores };
    query::offer(&node.state, &sought, IntentId(0), node.now).unwrap().intent
}

#[test]
fn only_a_restoring_worker_gets_a_rollback_and_it_gets_nothing_else() {
    let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
    let call = write(&mut node, 1);
    let (rollback, _) = roll_back(&mut node, call);
    let forward = accepted(&node.submit(ADMIN, &request(1, 2)));
    assert_eq!(node.offered(&[], &[]), Some(forward));
    assert_eq!((offered(&node, "f"), offered(&node, "g")), (Some(rollback), None));
    node.claim_order(ADMIN, rollback, 60_000);
    node.send(Some(ADMIN), Command::IssueOrder(Box::new(issue(rollback))));
    assert_eq!(node.head(rollback).phase, Phase::Allowed);
    assert_eq!(restore(&mut node, forward), Phase::Allowed);
    assert_eq!(restore(&mut node, rollback), Phase::Claimed);
}

#[test]
fn a_resource_restores_one_call_at_a_time() {
    let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
    let calls = [1, 2].map(|batch| write(&mut node, batch));
    let [first, second] = calls.map(|call| roll_back(&mut node, call).0);
    assert_eq!(restore(&mut node, first), Phase::Claimed);
    assert_eq!(offered(&node, "f"), None);
    assert_eq!(restore(&mut node, second), Phase::Allowed);
    report(&mut node, first, None, None);
    assert_eq!(restore(&mut node, second), Phase::Claimed);
}

#[test]
fn only_a_rollback_without_effect_can_be_repeated() {
    for effect in [None, Some(Effect::None), Some(Effect::Partial), Some(Effect::Unknown)] {
        let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
        let call = write(&mut node, 1);
        let (rollback, _) = roll_back(&mut node, call);
        assert_ne!(roll_back(&mut node, call).1, "allowed");
        restore(&mut node, rollback);
        report(&mut node, rollback, effect, None);
        let (_, again) = roll_back(&mut node, call);
        assert_eq!(again == "allowed", effect == Some(Effect::None), "{effect:?}: {again}");
    }
}

#[test]
fn kept_states_have_their_golden_bytes() {
    assert_eq!(codec::encode(&states()), b"\x83\x61f\x6270\x611");
}
