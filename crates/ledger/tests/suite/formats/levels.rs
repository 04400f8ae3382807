//! Logs with what each feature level has added.

use ledger::{AttemptEnd, Command, SwitchBreaker};
use serde_json::json;
use types::{Notice, Role};

use crate::support::phone::Scene;
use crate::support::{ADMIN, Node, accepted, channel, http_destination};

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

/// The additions of feature level 4: a list that is interrupted and resumed, and a `Retry-After`.
pub(crate) fn interrupted() -> Node {
    let mut scene = Scene::of(false);
    scene.node.send(Some(ADMIN), Command::RaiseFeatureLevel(4));
    let intent = scene.allowed(1);
    let order = scene.claim(intent).unwrap();
    scene.node.report_attempt(order.id, AttemptEnd::Interrupted);
    let phone = http_destination("phone", false);
    let switch = SwitchBreaker {
        epoch: scene.epoch,
        destination: phone.name,
        document: phone.digest,
        fault: Some("quota exceeded".into()),
        retry_after_ms: Some(60_000),
    };
    scene.node.send(None, Command::SwitchBreaker(Box::new(switch)));
    scene.node.wait_ms(60_000);
    scene.claim(intent).unwrap();
    scene.node
}
