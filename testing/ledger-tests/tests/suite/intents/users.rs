//! Feature level 14: verified users, and the trace context that an intent keeps.

use ledger::forms::access::RegisterAgent;
use ledger::forms::cluster::FirstKey;
use ledger::forms::{Command, Refusal, Reply};
use ledger::query;
use serde_json::{Value, json};
use types::{AgentId, Digest, KeyId, Role};

use crate::support::{ADMIN, NS, Node, accepted};

const GATES: &str = "gates: [{name: pay, resource: pay, policies: [{require_approval: always}]}]";
const TRACEPARENT: &str = "00-0af7651916cd43dd8448eb211c80319c-00f067aa0ba902b7-01";
const PROXY: KeyId = KeyId(77);

fn register_proxy(open: bool) -> Command {
    let key_hash = Digest::of(b"proxy");
    Command::RegisterAgent(Box::new(RegisterAgent {
        first: FirstKey { agent: AgentId(77), name: "proxy".into(), key: PROXY, key_hash },
        owner: None,
        framework: None,
        risk_tier: "standard".into(),
        role: Role::Agent,
        allowed_policies: vec![],
        allowed_destinations: vec![],
        metadata: None,
        open,
        verifies_users: Some(true),
    }))
}

fn node() -> Node {
    let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
    node.send(Some(ADMIN), Command::RaiseFeatureLevel(14));
    node
}

fn payment(user: &str) -> Value {
    json!({
        "resource": "pay", "payload": { "amount": 5 }, "traceparent": TRACEPARENT,
        "idempotency_key": "k", "refuses_twins": true,
        "on_behalf_of": user, "on_behalf_of_verified": true,
    })
}

/// The same payment for two users, for the golden bytes.
pub(crate) fn golden_log() -> Node {
    let mut node = node();
    node.send(Some(ADMIN), register_proxy(false));
    for user in ["ann", "bob"] {
        let intent = accepted(&node.submit(PROXY, &payment(user)));
        let trace = query::content(&node.state, NS, intent, 1).unwrap().trace;
        assert_eq!(trace.unwrap().to_string(), TRACEPARENT);
    }
    node
}

#[test]
fn only_an_admin_lets_an_agent_verify_users() {
    let mut node = node();
    assert!(matches!(node.send(None, register_proxy(true)), Reply::Refused(_)));
    let plain = node.register("bot", Role::Agent, None);
    assert!(matches!(node.submit(plain, &payment("ann")), Reply::Refused(Refusal::Role { .. })));
}
