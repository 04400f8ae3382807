//! Logs with what each feature level has added.

use ledger::forms::Command;
use ledger::forms::execution::{AttemptEnd, ReportOrder, SwitchBreaker};
use ledger::forms::outward::RegisterWebhook;
use ledger::forms::previews::{AffectedTable, PreviewRow, TargetRows};
use ledger::query;
use serde_json::json;
use types::{Connector, Destination, Notice, Operation, Phase, Role, WebhookId};

use crate::support::phone::{Scene, issue};
use crate::support::{ADMIN, NS, Node, accepted, channel, http_destination, postgres_destination};

/// One log for each level, with its name among the golden bytes.
pub(crate) fn all(gates: &str) -> [(&'static str, Node); 19] {
    [
        ("reminded.", reminded(gates)),
        ("interrupted.", interrupted()),
        ("revised.", revised(gates)),
        ("temporary.", crate::admin::namespaces::golden_log()),
        ("limited.", crate::admin::quotas::limited()),
        ("together.", crate::people::golden_log()),
        ("budgeted.", crate::rules::golden_log()),
        ("counted.", counted(gates, 9).0),
        ("left.", crate::people::access::golden_log()),
        ("rotated.", crate::execution::secrets::golden_log()),
        ("bounded.", crate::people::rejections::golden_log()),
        ("twins.", crate::intents::claims::golden_log()),
        ("previewed.", crate::intents::earlier_previews::golden_log()),
        ("refused.", crate::people::refused_actions::golden_log()),
        ("shadowed.", crate::rules::shadow::golden_log()),
        ("verified.", crate::intents::users::golden_log()),
        ("bound.", crate::rules::release::golden_log()),
        ("identified.", crate::intents::repeats::golden_log()),
        ("removed.", crate::intents::removals::golden_log()),
    ]
}

/// The additions of feature level 9 for SQL statements: a destination, and its preview.
pub(crate) fn statement() -> (Destination, PreviewRow, TargetRows) {
    let mut destination = postgres_destination("shop.sql");
    if let Connector::Postgres(target) = &mut destination.connector {
        (target.operations, target.takes_statements) = (Operation::ALL.to_vec(), true);
    }
    let measured = Some(json!({ "public.tickets": 500 }).to_string());
    let table = AffectedTable {
        name: "public.tickets".into(),
        rows: 500,
        is_measured: true,
        ..AffectedTable::default()
    };
    let rows = TargetRows { tables: vec![table], ..TargetRows::default() };
    (destination, PreviewRow { measured, ..PreviewRow::default() }, rows)
}

/// A held intent whose facts explain its count, and the explanation that was stored at this level.
fn counted(gates: &str, level: u32) -> (Node, Option<String>) {
    let mut node = Node::with_policies(&[("gates.yaml", gates)]);
    node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
    let agent = node.register("bot", Role::Agent, None);
    let records = json!({ "records": [{ "id": 1 }, { "id": 2 }] });
    let request = json!({ "resource": "crm.contacts", "trigger": "write", "payload": records });
    let mut submit = node.submission(&request);
    submit.facts.counted = Some("2 records".into());
    let intent = accepted(&node.send(Some(agent), Command::Submit(Box::new(submit))));
    let stored = query::content(&node.state, NS, intent, 1).unwrap().counted;
    (node, stored)
}

#[test]
fn the_explanation_of_a_count_is_stored_from_feature_level_9() {
    let gates = "gates: [{name: crm, resource: crm.*, policies: [{require_approval_over: 1}]}]";
    assert_eq!(counted(gates, 8).1, None);
    assert_eq!(counted(gates, 9).1.as_deref(), Some("2 records"));
}

/// The additions of feature level 3: a time that policy gives people, and a reminder before it
/// ends.
fn reminded(gates: &str) -> Node {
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
fn interrupted() -> Node {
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

/// The additions of feature level 5: a join, a revision, keys that outlast a day, a webhook with
/// events, an agent's lease and its reported doubt.
fn revised(gates: &str) -> Node {
    let mut node = Node::with_policies(&[("gates.yaml", gates)]);
    node.send(Some(ADMIN), Command::RaiseFeatureLevel(5));
    let agent = node.register("bot", Role::Agent, None);
    let people = ["rita", "ravi"].map(|name| node.register(name, Role::Reviewer, None));
    let payload = |batch| json!({ "batch": batch, "records": [{ "id": 1 }, { "id": 2 }] });
    let request = json!({
        "resource": "crm.contacts", "trigger": "write", "payload": payload(1), "join": true,
        "expires_in_ms": 259_200_000,
    });
    let intent = accepted(&node.submit_once(agent, "first", &request));
    node.submit_once(agent, "second", &request);
    let (webhook, url, events) = (WebhookId(7), "http://a/".into(), Some(vec![Notice::InDoubt]));
    let register = RegisterWebhook { intent, webhook, url, secret_sealed: Vec::new(), events };
    node.send(Some(agent), Command::RegisterWebhook(register));
    node.revise(people[0], intent, &payload(2));
    node.pass(90_000_000);
    for person in people {
        node.approve(person, intent, Some(node.head(intent).approval.digest));
    }
    let Command::IssueOrder(mut order) = issue(intent) else { unreachable!() };
    order.lease_ms = Some(5_000);
    node.send(Some(agent), Command::IssueOrder(order));
    let report = ReportOrder {
        execution: node.head(intent).execution.unwrap(),
        token: None,
        succeeded: false,
        effect: None,
        result: None,
        executed_at: None,
        doubt: Some("it raised".into()),
        states: None,
    };
    node.send(Some(agent), Command::ReportOrder(Box::new(report)));
    assert_eq!(node.head(intent).phase, Phase::InDoubt);
    node
}
