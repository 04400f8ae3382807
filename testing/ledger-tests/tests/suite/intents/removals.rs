//! Ticks delete windows and keys without reading them, but never one that is still in force.

use ledger::forms::execution::AttemptEnd;
use ledger::forms::table::{self, Meta, Table};
use ledger::forms::{Command, Envelope, Reply, RequestKey};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::json;
use types::Feature;
use types::levels::FEATURE_LEVEL;
use types::limits::{REQUEST_KEY_KEPT_MS, TICK_ROWS_MAX};
use types::*;

use crate::support::phone::issue_as;
use crate::support::{ADMIN, NS, Node, http_destination};

const WINDOW_MS: u64 = 10_000;
/// The gate carries out `phone`. The window of `chat` runs from its submit.
const GATES: &str = "gates:
  - name: calls
    resource: '*'
    policies:
      - idempotency_key: { window_seconds: 10, key: lead }
";

struct Scene {
    node: Node,
    agent: KeyId,
    epoch: LogIndex,
    intents: Vec<IntentId>,
}

#[derive(Debug, Clone)]
enum Step {
    Submit {
        resource: &'static str,
        lead: usize,
        key: usize,
    },
    /// The caller claims one of the last intents, or the executor does and reports how it ended.
    Run(usize, AttemptEnd),
    Wait(u64),
    Tick,
    RaiseLevel,
}

impl Scene {
    fn new(level: u32) -> Self {
        let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
        node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
        node.apply_destinations(vec![http_destination("phone", true)]);
        let (agent, epoch) = (node.register("bot", Role::Agent, None), node.take_over());
        Self { node, agent, epoch, intents: Vec::new() }
    }

    fn envelope(&mut self, resource: &str, lead: usize, key: usize) -> Envelope {
        let request = json!({ "resource": resource, "payload": { "lead": lead } });
        let command = Command::Submit(Box::new(self.node.submission(&request)));
        let (digest, body) = (Digest::of(&key.to_be_bytes()), Digest::of(b"body"));
        let mut envelope = self.node.envelope(Some(self.agent), command);
        envelope.request_key = Some(RequestKey { digest, body, call: None });
        envelope
    }

    fn submit(&mut self, resource: &str, lead: usize, key: usize) -> &'static str {
        let envelope = self.envelope(resource, lead, key);
        match self.node.commit(&[envelope]).remove(0) {
            Reply::Submitted(head, _) => {
                self.intents.push(head.id);
                "accepted"
            }
            Reply::Duplicate(_) => "duplicate",
            Reply::Replayed(_) => "replayed",
            other => panic!("{other:?}"),
        }
    }

    fn take(&mut self, step: &Step) -> &'static str {
        match *step {
            Step::Submit { resource, lead, key } => return self.submit(resource, lead, key),
            Step::Run(back, ended) => {
                let Some(&intent) = self.intents.iter().nth_back(back) else { return "" };
                if let Reply::Claimed(order, _) = self.node.claim(self.epoch, intent) {
                    self.node.report_attempt(order.id, ended);
                    return "executed";
                }
                let issue = issue_as(intent, ExecutionId(self.node.draw()));
                if let Reply::Order(order) = self.node.send(Some(self.agent), issue) {
                    self.node.report_order(Some(self.agent), order.id, None, true);
                }
            }
            Step::Wait(ms) => self.node.wait_ms(ms),
            Step::Tick => _ = self.node.tick(),
            Step::RaiseLevel => {
                self.node.send(Some(ADMIN), Command::RaiseFeatureLevel(FEATURE_LEVEL));
            }
        }
        ""
    }

    fn rows(&self, namespace: NamespaceId, of: Table) -> Vec<(Vec<u8>, Vec<u8>)> {
        let prefix = table::prefix(namespace, of);
        let rows = self.node.state.0.iter().filter(|(key, _)| key.starts_with(&prefix));
        rows.map(|(key, row)| (key.clone(), row.clone())).collect()
    }

    /// Lets everything expire, and checks that nothing is left behind.
    fn assert_all_is_removed(&mut self) {
        (0..4).for_each(|_| self.node.pass(2 * REQUEST_KEY_KEPT_MS));
        assert_eq!(self.rows(NS, Table::Windows), []);
        assert_eq!(self.rows(NS, Table::RequestKeys), []);
        assert_eq!(self.rows(NamespaceId::CLUSTER, Table::Due), []);
        let count = self.node.state.0.get(&table::meta(Meta::RequestKeyCount));
        assert!(count.is_none_or(|count| *count == [0]), "{count:?}");
    }
}

/// A window and two keys with their removals, and the mark of a window that was used again.
pub(crate) fn golden_log() -> Node {
    let mut scene = Scene::new(Feature::Removals.level());
    scene.submit("chat", 1, 1);
    scene.node.wait_ms(WINDOW_MS);
    scene.submit("chat", 1, 2);
    scene.node
}

fn step() -> impl Strategy<Value = Step> {
    let submit = (prop_oneof![Just("phone"), Just("chat")], 0..2_usize, 0..6_usize);
    let ends = [AttemptEnd::Succeeded, AttemptEnd::Failed(Effect::None), AttemptEnd::NotStarted];
    let day = REQUEST_KEY_KEPT_MS;
    let waits = vec![1, WINDOW_MS / 2, WINDOW_MS, 70_000, day, day + 60_000];
    prop_oneof![
        8 => submit.prop_map(|(resource, lead, key)| Step::Submit { resource, lead, key }),
        4 => (0..2_usize, select(ends.to_vec())).prop_map(|(at, end)| Step::Run(at, end)),
        5 => select(waits).prop_map(Step::Wait),
        4 => Just(Step::Tick),
        1 => Just(Step::RaiseLevel),
    ]
}

proptest! {
    /// Below the level of removals, a tick reads every row before it deletes it.
    #[test]
    fn removals_change_no_answer(
        level in prop_oneof![Just(Feature::Removals.level() - 1), Just(FEATURE_LEVEL)],
        steps in prop::collection::vec(step(), 0..60),
    ) {
        let mut reading = Scene::new(Feature::Removals.level() - 1);
        let mut removing = Scene::new(level);
        for step in &steps {
            let expected = if matches!(step, Step::RaiseLevel) { "" } else { reading.take(step) };
            prop_assert_eq!(removing.take(step), expected, "{:?}", step);
        }
        removing.assert_all_is_removed();
    }
}

#[test]
fn rows_that_are_used_again_survive_removals_that_take_several_ticks() {
    const INTENTS: usize = TICK_ROWS_MAX + 200;
    let again = || (0..INTENTS).step_by(40);
    for ticks_before in [0, 1] {
        let mut scene = Scene::new(FEATURE_LEVEL);
        let all: Vec<_> = (0..INTENTS).map(|at| scene.envelope("chat", at, at)).collect();
        scene.node.commit(&all);

        scene.node.wait_ms(WINDOW_MS);
        (0..ticks_before).for_each(|_| assert_eq!(scene.node.tick(), Reply::Ticked { more: true }));
        again().for_each(|at| assert_eq!(scene.submit("chat", at, INTENTS + at), "accepted"));
        scene.node.pass(0);
        assert_eq!(scene.rows(NS, Table::Windows).len(), again().count());
        again().for_each(|at| assert_eq!(scene.submit("chat", at, 2 * INTENTS + at), "duplicate"));
        scene.assert_all_is_removed();
    }
}
