//! Which intents a restored cluster holds because they may repeat a lost write, and for how long.

use ledger::forms::cluster::ChangeCluster;
use ledger::forms::{Command, Reply, RequestKey};
use serde_json::json;
use types::{Digest, Feature, KeyId, NodeId, Role};

use crate::admin::restore::command;
use crate::support::{ADMIN, Node, word};

const HOUR_MS: u64 = 3_600_000;
const GATES: &str = "gates:
  - name: notes
    resource: notes
    policies:
      - require_approval_over: 10
  - name: refunds
    resource: refunds
    policies:
      - budgets: [{ name: total, sum: record.amount, max: 1000, within: 2h }]
";

/// Restores the node's cluster a second later, at this feature level.
pub(crate) fn restore(node: &mut Node, level: u32) {
    assert_eq!(node.send(Some(ADMIN), Command::RaiseFeatureLevel(level)), Reply::Done);
    node.wait_ms(1_000);
    node.proposer = NodeId(4);
    assert_eq!(node.send(None, Command::RestoreCluster(Box::new(command(4)))), Reply::Done);
}

fn restored(level: u32) -> (Node, KeyId) {
    let mut node = Node::new();
    let agent = node.register("bot", Role::Agent, None);
    restore(&mut node, level);
    node.apply_policies(&[("gates.yaml", GATES)]);
    (node, agent)
}

/// The phases of a plain intent, and of ones with a budget, a header key and a body key.
fn phases(node: &mut Node, agent: KeyId) -> [String; 4] {
    let key = node.draw().to_string();
    let digest = Digest::of(key.as_bytes());
    let cases = [
        ("notes", None, None),
        ("refunds", None, None),
        ("notes", Some(RequestKey { digest, body: digest, call: None }), None),
        ("notes", None, Some(key)),
    ];
    cases.map(|(resource, header, key)| {
        let body = json!({"resource": resource, "payload": {"amount": 1}, "idempotency_key": key});
        let submit = Command::Submit(Box::new(node.submission(&body)));
        let mut envelope = node.envelope(Some(agent), submit);
        envelope.request_key = header;
        word(&node.commit(&[envelope])[0])
    })
}

#[test]
fn intents_are_held_for_as_long_as_a_lost_record_could_have_stopped_them() {
    let (mut node, agent) = restored(Feature::Precaution.level());
    let mut expected = ["allowed", "held", "held", "held"];
    for (case, hours) in [(1, 2), (2, 22), (3, 29 * 24)] {
        node.wait_ms(hours * HOUR_MS - 1);
        assert_eq!(phases(&mut node, agent), expected);
        node.wait_ms(1);
        expected[case] = "allowed";
        assert_eq!(phases(&mut node, agent), expected);
    }
}

#[test]
fn an_operator_ends_the_precaution_until_the_next_restore() {
    let (mut node, agent) = restored(Feature::Precaution.level());
    let end = || Command::ChangeCluster(ChangeCluster::EndPrecaution);
    assert_eq!(word(&node.send(Some(agent), end())), "refused: Role");
    assert_eq!(node.send(Some(ADMIN), end()), Reply::Done);
    assert_eq!(phases(&mut node, agent), ["allowed"; 4]);
    node.proposer = NodeId(5);
    node.send(None, Command::RestoreCluster(Box::new(command(5))));
    assert_eq!(phases(&mut node, agent), ["allowed", "held", "held", "held"]);
}

#[test]
fn an_older_cluster_takes_the_precaution_once_its_level_is_raised() {
    let (mut node, agent) = restored(Feature::Precaution.level() - 1);
    assert_eq!(phases(&mut node, agent), ["allowed"; 4]);
    node.send(Some(ADMIN), Command::RaiseFeatureLevel(Feature::Precaution.level()));
    assert_eq!(phases(&mut node, agent), ["allowed", "held", "held", "held"]);
}
