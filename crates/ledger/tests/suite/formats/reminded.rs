//! A log in which people are reminded of undecided intents.

use ledger::Command;
use serde_json::json;
use types::{Notice, Role};

use crate::support::{ADMIN, Node, accepted, channel};

/// The additions of feature level 3: a time that policy gives people, and a reminder before it
/// ends.
pub(crate) fn reminded(gates: &str) -> Node {
    let mut node = Node::new();
    node.send(Some(ADMIN), Command::RaiseFeatureLevel(3));
    let gates = gates.replace("approvals: 2", "approvals: 2\n      - expires_after: 1h");
    node.apply_policies(&[("gates.yaml", &gates)]);
    node.apply_channels(vec![channel("ops", &[Notice::Expiring], &[])]);
    let agent = node.register("bot", Role::Agent, None);
    let records = json!({ "records": [{ "id": 1 }, { "id": 2 }] });
    let request = json!({ "resource": "crm.contacts", "trigger": "write", "payload": records });
    accepted(&node.submit(agent, &request));
    node.wait_ms(2_700_000);
    node.tick();
    node
}
