//! Budgets, order rules and look-ups in the ledger.

mod budgets;
mod lookups;
mod model;
mod order;
mod policy_changes;
pub(crate) mod release;
mod retries;
pub(crate) mod shadow;
mod uuids;

use ledger::forms::audit::LeafBody;
use ledger::forms::cluster::{CopyOf, NewNode, RestoreCluster};
use ledger::forms::execution::{AttemptEnd, Claim, ReportOrder, Resolve};
use ledger::forms::intents::{Cancel, Content};
use ledger::forms::people::{ChangeStanding, DecideMany, NewStanding, Selected, StandingLimits};
use ledger::forms::retention::Redact;
use ledger::forms::retries::{LookupRetry, RetryLookups};
use ledger::forms::rules::{LeafEvidence, RuleCause, answers_digest};
use ledger::forms::{Command, Refusal, Reply, table};
use ledger::query::{self, BudgetState};
use serde_json::{Value, json};
use types::*;

use crate::support::{ADMIN, NS, Node, accepted, word};

const HOUR_MS: u64 = 3_600_000;

/// A cluster of feature level 8 with an agent, a reviewer and a worker.
struct Scene {
    node: Node,
    agent: KeyId,
    person: KeyId,
    worker: KeyId,
}

/// Rules for `pay`. Whatever goes to `other` is allowed.
fn gates(rules: &str) -> String {
    format!(
        "lookups: {{order: {{destination: shop, id: record.order}}}}
gates:
  - {{name: pay, resource: pay, policies: [{rules}]}}
  - {{name: other, resource: other, policies: [{{require_approval_over: 1000}}]}}"
    )
}

impl Scene {
    fn new(rules: &str) -> Self {
        let mut node = Node::new();
        node.send(Some(ADMIN), Command::RaiseFeatureLevel(8));
        node.apply_policies(&[("gates.yaml", &gates(rules))]);
        let agent = node.register("bot", Role::Agent, None);
        let person = node.register("rita", Role::Reviewer, None);
        let worker = node.register("hand", Role::Worker, None);
        Self { node, agent, person, worker }
    }

    fn submit_to(&mut self, resource: &str, payload: &Value) -> IntentId {
        let request =
            json!({ "resource": resource, "payload": payload, "expires_in_ms": 100 * HOUR_MS });
        accepted(&self.node.submit(self.agent, &request))
    }

    fn submit(&mut self, payload: &Value) -> IntentId {
        self.submit_to("pay", payload)
    }

    fn pay(&mut self, amount: u64) -> IntentId {
        self.submit(&json!({ "amount": amount }))
    }

    /// The phase of a new payment.
    fn tries(&mut self, amount: u64) -> &'static str {
        let intent = self.pay(amount);
        self.phase(intent)
    }

    fn phase(&self, intent: IntentId) -> &'static str {
        self.node.head(intent).phase.name()
    }

    fn content(&self, intent: IntentId) -> Content {
        query::content(&self.node.state, NS, intent, self.node.head(intent).revision).unwrap()
    }

    fn messages(&self, intent: IntentId) -> Vec<String> {
        self.content(intent).decision.reasons.into_iter().map(|reason| reason.message).collect()
    }

    fn approve(&mut self, intent: IntentId) -> String {
        let digest = Some(self.node.head(intent).approval.digest);
        word(&self.node.approve(self.person, intent, digest))
    }

    /// A worker claims the intent, and reports success (`None`) or a failure with this effect.
    fn run(&mut self, intent: IntentId, effect: Option<Effect>) {
        let execution = self.node.order_for(self.worker, intent, 60_000).id;
        let (succeeded, token, result, executed_at, doubt) =
            (effect.is_none(), None, None, None, None);
        let report = ReportOrder {
            execution,
            token,
            succeeded,
            effect,
            result,
            executed_at,
            doubt,
            states: None,
        };
        self.node.send(Some(self.worker), Command::ReportOrder(report.into()));
        assert_eq!(self.phase(intent), if succeeded { "succeeded" } else { "failed" });
    }

    /// Every key of every budget, read in pages of two.
    fn listed(&self) -> Vec<BudgetState> {
        let set = query::policy_set(&self.node.state, NS).unwrap();
        let (mut all, mut after) = (Vec::new(), None);
        loop {
            let (state, now) = (&self.node.state, self.node.now);
            let page = query::budget_page(state, NS, now, &set, &|_, _| true, after, 2).unwrap();
            all.extend(page.states);
            after = page.next;
            if after.is_none() {
                return all;
            }
        }
    }

    /// What the only key of the only budget has used.
    fn used(&self) -> String {
        self.listed().remove(0).used.to_string()
    }

    /// The number of stored rows of some tables.
    fn rows(&self, tables: &[table::Table]) -> usize {
        self.node.state.0.keys().filter(|key| tables.iter().any(|one| key[4] == *one as u8)).count()
    }
}

/// The additions of feature level 8, for the golden bytes.
pub(crate) fn golden_log() -> Node {
    let mut scene = Scene::new(
        "{require_approval_when: {if: record.amount > 50, message: Large.}}, \
         {budgets: [{name: a, sum: record.amount, currency: USD, max: lookup.order.total, \
         per: record.order, within: 1h}, {name: b, distinct: record.order, max: 5, each: day}]}, \
         {hold_after: {resource: other, same: record.order, within: 1h}}",
    );
    scene.node.records.insert("o1".into(), LookupResult::Found(r#"{"total": 70}"#.into()));
    let failed = scene.submit(&json!({ "order": "o1", "amount": 5 }));
    scene.node.wait_ms(1);
    let payload = json!({ "order": "o1", "amount": 66 });
    let request =
        json!({ "resource": "pay", "payload": payload, "context": { "reason": "asked" } });
    let held = accepted(&scene.node.submit(scene.agent, &request));
    scene.submit_to("other", &json!({ "order": "o1" }));
    assert_eq!([scene.approve(held), scene.approve(held)], ["policy changed", "approved"]);
    scene.run(failed, Some(Effect::None));
    scene.run(held, None);
    scene.node
}
