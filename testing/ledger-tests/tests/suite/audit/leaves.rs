//! Audit leaves: none exceeds the limit of its readers, however many rules match and windows open.

use std::fmt::Write as _;

use ledger::forms::audit::{Leaf, LeafBody};
use ledger::forms::cluster::{
    Bootstrap, CopyOf, CreateNamespace, FirstKey, NewNode, RestoreCluster,
};
use ledger::forms::execution::{ClaimOrder, IssueOrder, SwitchBreaker};
use ledger::forms::freezes::{Freeze, Running, SettleFreezes, Settled};
use ledger::forms::outward::ApplyChannels;
use ledger::forms::retention::{LegalScope, PlaceLegalHold};
use ledger::forms::rules::{ApplyPolicies, PolicySet};
use ledger::forms::{Command, Reply, table};
use ledger::query::{self, Read};
use serde_json::{Value, json};
use types::limits::{LEAF_BYTES_MAX, STRING_BYTES_MAX};
use types::*;

use crate::support::phone::{Scene, issue};
use crate::support::{ADMIN, NS, Node, accepted, channel, word};

/// A gate with a window for each record, and so many gates with long names that hold.
fn gates(holding: usize) -> String {
    let mut text = String::from(
        "gates:\n  - name: once\n    resource: crm.*\n    policies:\n      \
         - idempotency_key: {window_seconds: 60, key: id, per_record: true}\n",
    );
    for number in 0..holding {
        let rest = "resource: \"crm.*\", policies: [{require_approval: always}]";
        writeln!(text, "  - {{name: gate-{number:0200}, {rest}}}").unwrap();
    }
    text
}

fn request(resource: &str, policy: Option<&str>, records: std::ops::Range<u32>) -> Value {
    let records: Vec<Value> = records.map(|id| json!({ "id": id })).collect();
    json!({ "resource": resource, "policy": policy, "payload": { "records": records } })
}

#[test]
#[rustfmt::skip]
fn a_submit_takes_as_many_leaves_as_it_needs() {
    let long = format!("crm.{}", "x".repeat(STRING_BYTES_MAX - 4));
    let (long, unknown) = (long.as_str(), "p".repeat(STRING_BYTES_MAX));
    let cases = [
        // gates that hold, resource, policy, records, then phase and leaves
        (0,   "crm.a", None,                    1,     "allowed", 1),
        (0,   "crm.a", None,                    1_445, "allowed", 1),
        (0,   "crm.a", None,                    1_446, "allowed", 2),
        (0,   long,    None,                    5_000, "allowed", 4),
        (600, "crm.a", None,                    1,     "held",    4),
        (600, long,    None,                    1_500, "held",    5),
        // This policy is unknown: the intent is blocked and opens no windows.
        (600, long,    Some(unknown.as_str()),  1_500, "blocked", 4),
    ];
    for (holding, resource, policy, records, phase, expected) in cases {
        let mut node = Node::with_policies(&[("gates.yaml", &gates(holding))]);
        let agent = node.register("bot", Role::Agent, None);
        let reply = node.submit(agent, &request(resource, policy, 0..records));
        let what = format!("{holding} gates, {records} records");
        assert_eq!(word(&reply), phase, "{what}");
        let Reply::Submitted(told, content) = &reply else { panic!("{reply:?}") };
        let trail = query::trail(&node.state, NS, told.id, None, 1_000).unwrap();
        assert_eq!(trail.entries.len(), expected, "{what}");
        assert_eq!(trail.entries[0].0.sequence, told.first_leaf, "{what}");
        let (mut reasons, mut windows, mut previous) = (0, Vec::<Digest>::new(), None);
        for (leaf, detail) in &trail.entries {
            let length = node.state.get(&table::leaf(leaf.sequence)).unwrap().unwrap().len();
            assert!(length <= LEAF_BYTES_MAX, "{what}: leaf of {length} bytes");
            assert_eq!((leaf.previous, detail.actor_name.as_deref()), (previous, Some("bot")));
            previous = Some(leaf.sequence);
            match &leaf.body {
                LeafBody::Submitted { reasons: some, windows: opened, .. } => {
                    reasons += some.len();
                    windows.extend(opened);
                }
                LeafBody::SubmissionContinued(lists) => {
                    reasons += lists.reasons.len();
                    windows.extend(&lists.windows);
                }
                other => panic!("{what}: {other:?}"),
            }
        }
        assert_eq!(reasons, content.decision.reasons.len(), "{what}");
        let opened = if phase == "blocked" { 0 } else { records as usize };
        assert_eq!(windows.len(), opened, "{what}");
    }
}

#[test]
fn a_repeat_is_refused_for_a_window_that_a_later_leaf_has() {
    let mut node = Node::with_policies(&[("gates.yaml", &gates(0))]);
    let agent = node.register("bot", Role::Agent, None);
    let first = accepted(&node.submit(agent, &request("crm.a", None, 0..4_000)));
    for record in [0, 1_999, 3_999] {
        let again = request("crm.a", None, record..record + 1);
        assert_eq!(word(&node.submit(agent, &again)), "duplicate", "{record}");
    }
    let trail = query::trail(&node.state, NS, first, None, 1_000).unwrap().entries;
    let opened = |leaf: &Leaf| match &leaf.body {
        LeafBody::Submitted { windows, .. } => windows.clone(),
        LeafBody::SubmissionContinued(lists) => lists.windows.clone(),
        _ => Vec::new(),
    };
    let windows: Vec<Digest> = trail.iter().flat_map(|(leaf, _)| opened(leaf)).collect();
    let mut refused = 0;
    for (leaf, _) in &trail {
        if let LeafBody::DuplicateRefused { fingerprint, .. } = &leaf.body {
            assert!(windows.contains(fingerprint), "leaf {}", leaf.sequence);
            refused += 1;
        }
    }
    assert_eq!(refused, 3);
}

/// Calls whose tasks broke off stay on the list until they expire, however many there are.
#[test]
fn a_settled_freeze_takes_as_many_leaves_as_it_needs() {
    let mut scene = Scene::of(true);
    let intent = scene.allowed(1);
    scene.claim(intent).unwrap();
    for (count, expected) in [(0, 1), (3_276, 1), (3_277, 2), (10_000, 4)] {
        let (reason, salt) = (format!("{count} calls"), Salt([6; 32]));
        let freeze = Freeze { scope: FreezeScope::Namespace, reason, until: None, salt };
        let reply = scene.node.send(Some(ADMIN), Command::Freeze(Box::new(freeze)));
        let Reply::Freeze(row) = reply else { panic!("{reply:?}") };
        let call = |id: u64| Running { execution: ExecutionId(!id), intent: IntentId(!id) };
        let running: Vec<Running> = (0..count).map(call).collect();
        let settled = vec![Settled { home: NS, freeze: row.id, running: running.clone() }];
        let settle = SettleFreezes { epoch: scene.epoch, settled, taken_back: Vec::new() };
        let before = query::tree_size(&scene.node.state).unwrap();
        let reply = scene.node.send(None, Command::SettleFreezes(Box::new(settle)));
        assert_eq!(reply, Reply::Done);
        let mut told = Vec::new();
        let after = query::tree_size(&scene.node.state).unwrap();
        assert_eq!(after - before, expected, "{count} calls");
        for sequence in before..after {
            let (leaf, _) = query::leaf(&scene.node.state, sequence).unwrap().unwrap();
            let LeafBody::FreezeSettled { freeze, running } = leaf.body else {
                panic!("{count} calls: leaf {sequence} is another")
            };
            assert_eq!(freeze, row.id);
            told.extend(running);
        }
        assert_eq!(told, running, "{count} calls");
    }
}

/// A policy set as another node may send it, with one name that no document can have.
fn policies(change: fn(&mut PolicySet, String), name: String) -> Command {
    let rules = "{policies: [{require_approval: always}]}";
    let gates = format!("gate: {{resources: {{\"crm.*\": {rules}}}}}\n{}", gates(0));
    let file = |name: &str, text: &str| policy_compiler::SourceFile {
        name: name.into(),
        bytes: text.as_bytes().to_vec(),
    };
    let files = [file("gates.yaml", &gates), file("one.yaml", "require_approval: always\n")];
    let mut compiled = policy_compiler::compile(&files).unwrap().set;
    change(&mut compiled, name);
    let (if_version, sources, origin) = (None, Vec::new(), None);
    Command::ApplyPolicies(Box::new(ApplyPolicies { if_version, sources, compiled, origin }))
}

type Named = fn(&mut Scene, String) -> Command;

/// Every command that puts a name into a leaf, as another node may send it.
#[rustfmt::skip]
const NAMES: [(&str, Named); 17] = [
    ("resource of a submit", |scene, name| {
        Command::Submit(Box::new(scene.node.submission(&request(&name, None, 0..1))))
    }),
    ("policy of a submit", |scene, name| {
        Command::Submit(Box::new(scene.node.submission(&request("crm", Some(&name), 0..1))))
    }),
    ("cluster", |_, cluster_id| {
        Command::Bootstrap(Bootstrap { cluster_id, admin: first_key(), node: None, level: None })
    }),
    ("next cluster", |_, cluster_id| {
        Command::RestoreCluster(Box::new(RestoreCluster {
            cluster_id,
            node: NewNode { id: NodeId(4), incarnation: [9; 16] },
            from: CopyOf::Backup,
            last_index: LogIndex(9),
            by: "Ada".into(),
            reason: "the site burnt down".into(),
            salt: Salt([5; 32]),
options: None,
        }))
    }),
    ("namespace", |_, name| {
        Command::CreateNamespace(Box::new(CreateNamespace { name, admin: first_key() }))
    }),
    ("mode of an order", |scene, mode| {
        Command::IssueOrder(Box::new(IssueOrder { mode, ..order(scene) }))
    }),
    ("mode of a claim", |scene, mode| {
        let issue = IssueOrder { mode, ..order(scene) };
        Command::ClaimOrder(Box::new(ClaimOrder { issue, lease_ms: 60_000 }))
    }),
    ("file", |_, name| policies(|set, name| set.documents[0].file = name, name)),
    ("gate", |_, name| policies(|set, name| set.gates[0].name = name, name)),
    ("entry", |_, name| policies(|set, name| set.resources[0].resource = name, name)),
    ("policy", |_, name| policies(|set, name| set.named[0].id = name, name)),
    ("channel", |_, name| {
        let channels = vec![channel(&name, &Notice::ALL, &[])];
        Command::ApplyChannels(Box::new(ApplyChannels { if_version: None, channels }))
    }),
    ("destination", |scene, destination| {
        let (epoch, document, fault) = (scene.epoch, Digest([1; 32]), Some("no answer".into()));
        let switch = SwitchBreaker { epoch, destination, document, fault, retry_after_ms: None };
        Command::SwitchBreaker(Box::new(switch))
    }),
    ("frozen resource", |_, name| freeze(FreezeScope::Resource(name))),
    ("frozen destination", |_, name| freeze(FreezeScope::Destination(name))),
    ("frozen environment", |_, name| freeze(FreezeScope::Environment(name))),
    ("kept resource", |_, name| {
        let scope = LegalScope { resource: Some(name), ..LegalScope::default() };
        let (reason, salt) = ("case 4711".into(), Salt([3; 32]));
        Command::PlaceLegalHold(Box::new(PlaceLegalHold { scope, reason, salt }))
    }),
];

fn first_key() -> FirstKey {
    let key_hash = Digest([4; 32]);
    FirstKey { agent: AgentId(2), name: "bot".into(), key: KeyId(3), key_hash }
}

fn freeze(scope: FreezeScope) -> Command {
    let (reason, salt) = ("outage".into(), Salt([6; 32]));
    Command::Freeze(Box::new(Freeze { scope, reason, until: None, salt }))
}

/// An order for an intent that a worker carries out.
fn order(scene: &mut Scene) -> IssueOrder {
    scene.node.apply_destinations(Vec::new());
    let lead = scene.node.draw();
    let intent = scene.allowed(lead);
    match issue(intent) {
        Command::IssueOrder(order) => *order,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_name_that_leaves_have_no_room_for_is_refused() {
    for (what, command) in NAMES {
        let mut scene = Scene::of(true);
        let key = match what {
            "destination" => None,
            what if what.ends_with("submit") => Some(scene.agent),
            _ => Some(ADMIN),
        };
        let mut send = |bytes: usize| {
            let command = command(&mut scene, "x".repeat(bytes));
            let before = query::tree_size(&scene.node.state).unwrap();
            let reply = word(&scene.node.send(key, command));
            (reply, query::tree_size(&scene.node.state).unwrap() > before)
        };
        // One that would be a fault if it came into a leaf.
        for bytes in [LEAF_BYTES_MAX, STRING_BYTES_MAX + 1] {
            assert_eq!(send(bytes), ("refused: NameTooLong".into(), false), "{what}: {bytes}");
        }
        let (reply, has_leaf) = send(STRING_BYTES_MAX);
        let has_its_id = reply == "refused: AlreadyInitialised" && what == "cluster";
        assert!(has_leaf || has_its_id, "{what}: {reply}");
    }
}
