//! Golden bytes of every durable form: what an older build wrote, this one reads, and writes the
//! same way. A new field changes no line of `tests/golden/formats.txt`, but adds newly named ones.
//!
//! `UPDATE_GOLDEN=1 cargo test --test suite golden::` rewrites the file; read the diff.

mod commands;

use std::fmt::{Debug, Write as _};

use ledger::forms::access::{RegisterAgent, RotateKey, SetAgentStatus, SetRole};
use ledger::forms::audit::{LeafBody, LeafLists};
use ledger::forms::cluster::{Bootstrap, ChangeCluster, CreateNamespace, FirstKey, NewNode};
use ledger::forms::execution::{AttemptEnd, IssueOrder, ReportOrder, Resolve};
use ledger::forms::freezes::{Freeze, Running, SettleFreezes, Settled, Unfreeze};
use ledger::forms::intents::{Approve, Cancel, Submit};
use ledger::forms::outward::{RegisterWebhook, ReportDelivery};
use ledger::forms::{Command, Envelope, Reply, RequestKey};
use ledger::query::{self, MapState};
use ledger::session::Session;
use minicbor::{Decode, Encode};
use serde_json::json;
use types::codec::{decode, encode};
use types::*;

use self::commands::commands;
use crate::formats::levels;
use crate::support::worker::claimed;
use crate::support::{
    ADMIN, NS, Node, accepted, channel, http_destination, postgres_destination, smtp_destination,
};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/formats.txt");

const GATES: &str = "gates:
  - name: crm
    trigger: write
    resource: crm.*
    policies:
      - require_approval_over: 1
      - require_approvals: 2
      - idempotency_key: { window_seconds: 60, key: batch }
";

/// Lines of `name hex`.
#[derive(Default)]
struct Golden(Vec<(String, Vec<u8>)>);

impl Golden {
    /// Adds a value, and checks that its bytes give it back.
    fn add<T>(&mut self, name: &str, value: &T)
    where
        T: Encode<()> + for<'b> Decode<'b, ()> + PartialEq + Debug,
    {
        let bytes = encode(value);
        assert_eq!(&decode::<T>(&bytes, "golden").unwrap(), value, "{name}");
        self.0.push((name.to_owned(), bytes));
    }
}

fn first_key() -> FirstKey {
    FirstKey { agent: AgentId(2), name: "bot".into(), key: KeyId(3), key_hash: Digest([4; 32]) }
}

fn new_node(id: u64) -> NewNode {
    NewNode { id: NodeId(id), incarnation: [9; 16] }
}

fn cluster_changes() -> [(&'static str, ChangeCluster); 7] {
    let node = NodeId(2);
    [
        ("admit", ChangeCluster::Admit(new_node(2))),
        ("promote", ChangeCluster::Promote(node)),
        ("demote", ChangeCluster::Demote(node)),
        ("remove", ChangeCluster::Remove(node)),
        ("transfer_leader", ChangeCluster::TransferLeader(Some(node))),
        ("transfer_leader_to_any", ChangeCluster::TransferLeader(None)),
        ("issue_join_token", ChangeCluster::IssueJoinToken { valid_ms: 60_000 }),
    ]
}

/// The rows of changes of the cluster, each requested twice.
fn nodes() -> Node {
    let mut node = Node::made_by(Some(new_node(1)));
    for (name, change) in cluster_changes().into_iter().chain(cluster_changes()) {
        let key = (name != "admit").then_some(ADMIN);
        node.send(key, Command::ChangeCluster(change));
    }
    node.send(Some(ADMIN), Command::ChangeCluster(ChangeCluster::Remove(NodeId(7))));
    node
}

/// An order that ends in doubt and is resolved, and one that is reported.
fn executed(node: &mut Node, agent: KeyId, person: KeyId, intent: IntentId) {
    let issue = Command::IssueOrder(Box::new(IssueOrder {
        intent,
        execution: ExecutionId(8_000),
        mode: "runner_exec".into(),
        token_hash: Digest([7; 32]),
        token_sealed: vec![1, 2],
        facts: None,
        lease_ms: None,
        starter: None,
    }));
    node.send(Some(agent), issue);
    node.wait_ms(15 * 60_000);
    node.tick();
    let resolve = Resolve { intent, succeeded: true, effect: None, reason: "looked".into() };
    node.send(Some(person), Command::Resolve(resolve));
    let report = ReportOrder {
        execution: ExecutionId(8_000),
        token: Some(Digest([7; 32])),
        succeeded: true,
        effect: None,
        result: Some("{}".into()),
        executed_at: Some(1),
        doubt: None,
        states: None,
    };
    node.send(None, Command::ReportOrder(Box::new(report)));
}

/// The rows and leaves of a short history.
fn history() -> (Node, Submit) {
    let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
    let agent = node.register("bot", Role::Agent, Some("team"));
    let people = ["rita", "oda"].map(|name| node.register(name, Role::Reviewer, None));
    let request = |batch: u64| {
        json!({
            "resource": "crm.contacts", "trigger": "write", "idempotency_key": batch.to_string(),
            "payload": {"batch": batch, "records": [{"id": 1}, {"id": 2}]},
        })
    };
    let submit = node.submission(&request(0));
    let first = accepted(&node.submit(agent, &request(1)));
    node.submit(agent, &request(1));
    node.approve(people[0], first, None);
    node.approve(people[1], first, None);
    executed(&mut node, agent, people[0], first);
    let second = accepted(&node.submit(agent, &request(2)));
    node.reject(people[0], second);
    accepted(&node.submit(agent, &request(3)));
    node.apply_policies(&[("gates.yaml", &GATES.replace("approvals: 2", "approvals: 3"))]);
    node.wait_ms(1_000);
    let third = accepted(&node.submit(agent, &request(4)));
    node.apply_policies(&[("gates.yaml", &GATES.replace("approvals: 2", "approvals: 4"))]);
    node.approve(people[0], third, None);
    node.wait_ms(3_600_000);
    node.tick();
    let rotate = RotateKey {
        agent: AgentId(agent.0),
        key: KeyId(9_000),
        key_hash: Digest([8; 32]),
        overlap_ms: 60_000,
    };
    node.send(Some(ADMIN), Command::RotateKey(rotate));
    let role = SetRole { agent: AgentId(people[1].0), role: Role::Auditor };
    node.send(Some(ADMIN), Command::SetRole(role));
    let status = SetAgentStatus { agent: AgentId(people[0].0), status: AgentStatus::Suspended };
    node.send(Some(ADMIN), Command::SetAgentStatus(status));
    let blue = CreateNamespace { name: "blue".into(), admin: first_key() };
    node.send(Some(ADMIN), Command::CreateNamespace(Box::new(blue)));
    (node, submit)
}

/// The rows and leaves of a short history of calls and notifications.
fn outward() -> Node {
    let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
    let agent = node.register("bot", Role::Agent, Some("team"));
    let people = ["rita", "oda"].map(|name| node.register(name, Role::Reviewer, None));
    node.apply_destinations(vec![
        http_destination("crm.*", true),
        Destination { connector: Connector::Worker, ..http_destination("post", false) },
    ]);
    let mut notices = Notice::ALL.to_vec();
    notices.retain(|notice| ![Notice::Expiring, Notice::Escalated].contains(notice));
    node.apply_channels(vec![channel("ops", &notices, &["crm.*"])]);
    let first = node.take_over();
    let request = |batch: u64, records: usize| {
        let records: Vec<_> = (0..records).map(|id| json!({"id": id})).collect();
        json!({
            "resource": "crm.contacts", "trigger": "write",
            "payload": {"batch": batch, "records": records},
        })
    };
    let called = accepted(&node.submit(agent, &request(1, 1)));
    let Reply::Claimed(order, _) = node.claim(first, called) else { panic!("not claimed") };
    node.report_attempt(order.id, AttemptEnd::Succeeded);
    let lost = accepted(&node.submit(agent, &request(2, 1)));
    node.claim(first, lost);
    let waiting = accepted(&node.submit(agent, &request(3, 1)));
    let second = node.take_over();
    let Reply::Claimed(order, _) = node.claim(second, lost) else { panic!("not claimed again") };
    node.report_attempt(order.id, AttemptEnd::InDoubt);
    let held = accepted(&node.submit(agent, &request(4, 2)));
    let webhook = RegisterWebhook {
        intent: held,
        webhook: WebhookId(5_000),
        url: "http://127.0.0.1:1/hook".into(),
        secret_sealed: vec![1, 2],
        events: None,
    };
    node.send(Some(agent), Command::RegisterWebhook(webhook));
    for person in people {
        node.approve(person, held, None);
    }
    let due = query::pending_deliveries(&node.state, LogTime(0), 10).unwrap();
    for (number, (.., delivery)) in due.into_iter().enumerate().take(2) {
        let error = (number == 0).then(|| "refused".into());
        let report = ReportDelivery { delivery, attempt: 1, error, outcome: None };
        node.send(None, Command::ReportDelivery(report));
    }
    node.apply_destinations(vec![]);
    node.claim(second, waiting);
    node
}

/// The rows and leaves of orders that wait for the executor, are begun, and are given back.
fn asked() -> Node {
    let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
    let agent = node.register("bot", Role::Agent, Some("team"));
    let execute = ExecuteWhen::OnRequest;
    node.apply_destinations(vec![Destination { execute, ..http_destination("crm.*", true) }]);
    let epoch = node.take_over();
    let [begun, _, given_back] = [1, 2, 3].map(|batch: u64| {
        let request = json!({
            "resource": "crm.contacts", "trigger": "write", "payload": {"batch": batch},
        });
        let intent = accepted(&node.submit(agent, &request));
        let issue = IssueOrder {
            intent,
            execution: ExecutionId(7_000 - batch),
            mode: "runner_exec".into(),
            token_hash: Digest([1; 32]),
            token_sealed: vec![1, 2],
            facts: None,
            lease_ms: None,
            starter: None,
        };
        node.send(Some(agent), Command::IssueOrder(Box::new(issue)));
        intent
    });
    node.claim_as(epoch, begun, ExecutionId(6_999));
    node.apply_destinations(vec![]);
    node.claim_as(epoch, given_back, ExecutionId(6_997));
    let cancel = Cancel { intent: given_back, reason: None, guard: None, withdraws: Some(true) };
    node.send(Some(agent), Command::Cancel(cancel));
    node
}

/// The rows and leaves of freezes: settled at once and by the executor, ended by people and by
/// time, and active ones.
fn frozen() -> Node {
    let two = "gate: {freeze: {persons_to_unfreeze: 2}}\n";
    let mut node = Node::with_policies(&[("gates.yaml", GATES), ("freeze.yaml", two)]);
    let agent = node.register("bot", Role::Agent, Some("team"));
    let rita = node.register("rita", Role::Reviewer, None);
    node.apply_destinations(vec![http_destination("crm.*", true)]);
    let epoch = node.take_over();
    let request = json!({
        "resource": "crm.contacts", "trigger": "write", "payload": {"batch": 1},
    });
    let intent = accepted(&node.submit(agent, &request));
    let Reply::Claimed(order, _) = node.claim(epoch, intent) else { panic!("not claimed") };
    let scopes = [
        FreezeScope::All,
        FreezeScope::Namespace,
        FreezeScope::Agent(AgentId(agent.0)),
        FreezeScope::Resource("crm.*".into()),
        FreezeScope::Destination("phone".into()),
        FreezeScope::Environment("production".into()),
    ];
    let mut ids = Vec::new();
    for (number, scope) in (1..).zip(scopes) {
        let until = (number == 2).then(|| node.now.plus_ms(60_000));
        let salt = Salt([6; 32]);
        let command = Freeze { scope, reason: "outage".into(), until, salt };
        match node.send(Some(ADMIN), Command::Freeze(Box::new(command))) {
            Reply::Freeze(row) => ids.push(row.id),
            other => panic!("no freeze: {other:?}"),
        }
    }
    let call = Running { execution: order.id, intent };
    let settled = |home, number: usize, running| Settled { home, freeze: ids[number - 1], running };
    let settled = vec![settled(NamespaceId::CLUSTER, 1, vec![call]), settled(NS, 3, Vec::new())];
    node.send(
        None,
        Command::SettleFreezes(Box::new(SettleFreezes { epoch, settled, taken_back: vec![] })),
    );
    for (key, freeze, reason) in [(ADMIN, 4, None), (rita, 4, Some("back")), (ADMIN, 5, None)] {
        let (freeze, reason) = (ids[freeze - 1], reason.map(Into::into));
        let command = Unfreeze { freeze, reason, salt: Salt([5; 32]), who: None };
        node.send(Some(key), Command::Unfreeze(command));
    }
    node.wait_ms(60_000);
    node.tick();
    node
}

fn text(golden: &Golden) -> String {
    let mut text = String::new();
    for (name, bytes) in &golden.0 {
        writeln!(text, "{name} {}", hex(bytes)).unwrap();
    }
    text
}

#[test]
fn durable_forms_stay_as_they_are() {
    let mut golden = Golden::default();
    let (node, submit) = history();
    commands(&mut golden, &submit);
    let others = [("outward.", outward()), ("asked.", asked()), ("nodes.", nodes())];
    let more = [("frozen.", frozen()), ("claimed.", claimed(GATES))];
    let others = others.into_iter().chain(more).chain(levels::all(GATES));
    for (history, node) in [("", node)].into_iter().chain(others) {
        for (number, entry) in node.entries.iter().enumerate() {
            golden.0.push((format!("{history}entry.{number}"), entry.clone()));
        }
        for (key, value) in &node.state.0 {
            let key = hex(key);
            golden.0.push((format!("{history}row.{key}"), value.clone()));
        }
    }
    golden.add("destination.postgres", &postgres_destination("crm.*"));
    golden.add("statement", &levels::statement());
    golden.add("attempt.ruled_out", &AttemptEnd::RuledOut);
    let ruled_out = LeafBody::Reported {
        execution: ExecutionId(7),
        phase: Phase::Failed,
        effect: Some(Effect::None),
        result: None,
        rules_out: Some(true),
    };
    golden.add("leaf.ruled_out", &ruled_out);
    golden.add("destination.smtp", &smtp_destination("email.batch"));
    let lists = LeafLists { reasons: Vec::new(), windows: vec![Digest([5; 32])] };
    golden.add("leaf.continued", &LeafBody::SubmissionContinued(Box::new(lists)));
    let written = text(&golden);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(FILE, &written).unwrap();
    }
    let kept = std::fs::read_to_string(FILE).unwrap();
    let (mut kept, mut written) = (kept.lines(), written.lines());
    loop {
        let (before, now) = (kept.next(), written.next());
        assert_eq!(now, before, "a durable form changed: older data would be read wrongly");
        if before.is_none() {
            break;
        }
    }
}

/// The stored entries still apply, and still give the stored rows.
#[test]
fn an_older_log_gives_the_same_state() {
    let kept = std::fs::read_to_string(FILE).unwrap();
    let others = "outward. asked. nodes. frozen. claimed. interrupted. temporary. together. \
                  rotated. previewed. refused.";
    let others = others.split(' ');
    let of_none = |line: &&str| others.clone().all(|other| !line.starts_with(other));
    assert_same_state(kept.lines().filter(of_none));
    for other in others {
        assert_same_state(kept.lines().filter_map(|line| line.strip_prefix(other)));
    }
}

fn assert_same_state<'l>(kept: impl Iterator<Item = &'l str>) {
    let bytes = |hex: &str| -> Vec<u8> {
        (0..hex.len())
            .step_by(2)
            .map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap())
            .collect()
    };
    let (mut state, mut rows) = (MapState::default(), std::collections::BTreeMap::new());
    let mut index = 0;
    for line in kept {
        let (name, hex) = line.split_once(' ').unwrap();
        if name.starts_with("entry.") {
            index += 1;
            let mut session = Session::open(&state).unwrap();
            session.apply(LogIndex(index), &bytes(hex)).unwrap();
            let writes = session.finish().unwrap();
            state.write(&writes);
        } else if let Some(key) = name.strip_prefix("row.") {
            rows.insert(bytes(key), bytes(hex));
        }
    }
    assert!(index > 10);
    assert!(state.0 == rows);
}
