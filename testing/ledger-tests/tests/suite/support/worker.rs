//! Workers that claim, hold and report, and the log that results.

use ledger::forms::execution::{ClaimOrder, Heartbeat, IssueOrder, OrderRow, ReportOrder};
use ledger::forms::{Command, Reply};
use ledger::query;
use serde_json::json;
use types::*;

use super::{NS, Node, accepted};

/// The token of an order, as these tests derive it.
pub fn token(execution: ExecutionId) -> Digest {
    Digest::of(&execution.0.to_be_bytes())
}

impl Node {
    /// A worker claims an intent, with fresh facts when they are asked for.
    pub fn claim_order(&mut self, worker: KeyId, intent: IntentId, lease_ms: u64) -> Reply {
        let execution = ExecutionId(self.draw());
        let command = |facts| {
            let (token_hash, token_sealed) = (token(execution), vec![1, 2]);
            let mode = String::from("external_pull");
            let issue = IssueOrder {
                intent,
                execution,
                mode,
                token_hash,
                token_sealed,
                facts,
                lease_ms: None,
                starter: None,
            };
            Command::ClaimOrder(Box::new(ClaimOrder { issue, lease_ms }))
        };
        let reply = self.send(Some(worker), command(None));
        if !matches!(reply, Reply::FactsNeeded { .. }) {
            return reply;
        }
        let facts = self.facts_of(intent);
        self.send(Some(worker), command(Some(facts)))
    }

    /// The order that a worker gets.
    pub fn order_for(&mut self, worker: KeyId, intent: IntentId, lease_ms: u64) -> OrderRow {
        match self.claim_order(worker, intent, lease_ms) {
            Reply::Order(order) => *order,
            other => panic!("no order: {other:?}"),
        }
    }

    /// A heartbeat with a key, or a token.
    pub fn heartbeat(
        &mut self,
        key: Option<KeyId>,
        execution: ExecutionId,
        token: Option<Digest>,
    ) -> Reply {
        self.send(key, Command::Heartbeat(Heartbeat { execution, token }))
    }

    /// A report with a key, or a token.
    pub fn report_order(
        &mut self,
        key: Option<KeyId>,
        execution: ExecutionId,
        token: Option<Digest>,
        succeeded: bool,
    ) -> Reply {
        let (effect, result, executed_at) = (None, None, None);
        let report = ReportOrder {
            execution,
            token,
            succeeded,
            effect,
            result,
            executed_at,
            doubt: None,
            states: None,
        };
        self.send(key, Command::ReportOrder(Box::new(report)))
    }

    /// The oldest intent that a worker finds for these destinations.
    pub fn offered(&self, destinations: &[&str], allowed: &[&str]) -> Option<IntentId> {
        let owned = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        let (destinations, allowed) = (owned(destinations), owned(allowed));
        let sought =
            query::ClaimFilter { namespace: NS, destinations, allowed, restores: Vec::new() };
        query::offer(&self.state, &sought, IntentId(0), self.now).unwrap().intent
    }
}

/// The result of claims: one that a heartbeat extended and that is reported late, one that is
/// reported in time, one that is still open.
pub fn claimed(gates: &str) -> Node {
    let mut node = Node::with_policies(&[("gates.yaml", gates)]);
    let agent = node.register("bot", Role::Agent, Some("team"));
    let worker = node.register("hand", Role::Worker, None);
    let [late, done, stands] = [1, 2, 3].map(|batch: u64| {
        let request = json!({
            "resource": "crm.contacts", "trigger": "write", "payload": {"batch": batch},
        });
        let intent = accepted(&node.submit(agent, &request));
        node.order_for(worker, intent, 60_000 * batch).id
    });
    node.wait_ms(30_000);
    node.heartbeat(None, late, Some(token(late)));
    node.report_order(None, done, Some(token(done)), true);
    for _ in 0..2 {
        node.wait_ms(30_000);
        node.tick();
    }
    node.report_order(None, late, Some(token(late)), false);
    node.heartbeat(Some(worker), stands, None);
    node
}
