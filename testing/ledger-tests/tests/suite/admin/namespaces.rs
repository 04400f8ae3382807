//! Temporary namespaces: a removal leaves nothing but leaves, and touches no other namespace.

use std::collections::BTreeMap;

use ledger::forms::access::{RegisterAgent, RotateKey};
use ledger::forms::audit::{LeafBody, Term};
use ledger::forms::cluster::{CreateNamespace, CreateTemporaryNamespace, FirstKey};
use ledger::forms::execution::ReportOrder;
use ledger::forms::freezes::Freeze;
use ledger::forms::outward::{ApplyChannels, ApplyDestinations};
use ledger::forms::rules::ApplyPolicies;
use ledger::forms::table::{self, Table};
use ledger::forms::{Command, Envelope, Refusal, Reply, RequestKey};
use ledger::query::Read;
use ledger::query::{self, Direction};
use serde_json::json;
use types::levels::FEATURE_LEVEL;
use types::limits::{NAMESPACES_MAX, REMOVAL_ROWS_MAX};
use types::*;

use crate::support::phone::issue;
use crate::support::{ADMIN, NS, Node, accepted, channel, http_destination, leaves, replay};

const GATES: &str = "gates:
  - {name: calls, resource: phone, policies: [{idempotency_key: {window_seconds: 60, key: lead}}]}
";
const MINUTE_MS: u64 = 60_000;

/// A namespace, and the key of its admin.
type Tenant = (NamespaceId, KeyId);

fn first(id: u64) -> FirstKey {
    let key_hash = Digest::of(&id.to_be_bytes());
    FirstKey { agent: AgentId(id), name: "admin".into(), key: KeyId(id), key_hash }
}

fn cluster() -> Node {
    let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
    node.send(Some(ADMIN), Command::RaiseFeatureLevel(6));
    node
}

fn create(node: &mut Node, name: &str, lifetime_ms: Option<u64>) -> Tenant {
    let (name, admin) = (name.to_owned(), first(node.draw()));
    let key = admin.key;
    let command = match lifetime_ms {
        None => Command::CreateNamespace(Box::new(CreateNamespace { name, admin })),
        Some(lifetime_ms) => {
            let create = CreateTemporaryNamespace { name, admin, lifetime_ms };
            Command::CreateTemporaryNamespace(Box::new(create))
        }
    };
    let Reply::Namespace(id) = node.send(Some(ADMIN), command) else { panic!("not created") };
    (id, key)
}

fn inside(node: &mut Node, (namespace, key): Tenant, command: Command) -> Envelope {
    let digest = Digest::of(&node.draw().to_be_bytes());
    let request_key = Some(RequestKey { digest, body: digest, call: None });
    Envelope { namespace, request_key, ..node.envelope(Some(key), command) }
}

fn send(node: &mut Node, tenant: Tenant, command: Command) -> Reply {
    let envelope = inside(node, tenant, command);
    node.commit(&[envelope]).remove(0)
}

/// Facts are made for `default`, whose policies are the same.
fn call(node: &mut Node, lead: usize) -> Command {
    let request = json!({ "resource": "phone", "payload": { "lead": lead } });
    Command::Submit(Box::new(node.submission(&request)))
}

/// Gives it policies, principals, intents with orders and duplicates, and a freeze. Returns the
/// intents.
fn fill(node: &mut Node, tenant: Tenant, count: usize) -> Vec<IntentId> {
    let sources = query::policy_source(&node.state, NS, 1).unwrap().unwrap().files;
    let compiled = (*node.state.compiled(NS, 1).unwrap()).clone();
    let apply = ApplyPolicies { if_version: None, sources, compiled, origin: None };
    send(node, tenant, Command::ApplyPolicies(Box::new(apply)));
    let mut intents = Vec::new();
    for lead in 0..count {
        let register = RegisterAgent {
            first: first(node.draw()),
            owner: None,
            framework: None,
            risk_tier: "standard".into(),
            role: Role::Agent,
            allowed_policies: vec![],
            allowed_destinations: vec![],
            metadata: None,
            open: false,
            verifies_users: None,
        };
        let (agent, FirstKey { key, key_hash, .. }) = (register.first.agent, first(node.draw()));
        send(node, tenant, Command::RegisterAgent(Box::new(register)));
        let rotate = RotateKey { agent, key, key_hash, overlap_ms: MINUTE_MS };
        send(node, tenant, Command::RotateKey(rotate));
        let [once, twice] = [(); 2].map(|()| call(node, lead));
        intents.push(accepted(&send(node, tenant, once)));
        assert!(matches!(send(node, tenant, twice), Reply::Duplicate(_)));
        assert!(matches!(send(node, tenant, issue(intents[lead])), Reply::Order(_)));
    }
    let (scope, until) = (FreezeScope::Namespace, Some(node.now.plus_ms(9 * MINUTE_MS)));
    let freeze = Freeze { scope, reason: "why".into(), until, salt: Salt([1; 32]) };
    assert!(matches!(send(node, tenant, Command::Freeze(Box::new(freeze))), Reply::Freeze(_)));
    intents
}

fn remove(name: &str) -> Command {
    Command::RemoveNamespace(name.into())
}

/// The additions of feature level 6: one namespace that is removed, and one that expires. The log
/// ends with a third whose rows are still to be deleted.
pub(crate) fn golden_log() -> Node {
    let mut node = cluster();
    for name in ["removed", "expired"] {
        let tenant = create(&mut node, name, Some(MINUTE_MS));
        fill(&mut node, tenant, 1);
    }
    node.send(Some(ADMIN), remove("removed"));
    node.pass(20 * MINUTE_MS);
    create(&mut node, "removed", Some(MINUTE_MS));
    node.send(Some(ADMIN), remove("removed"));
    node
}

/// All rows but those that grow with the log itself.
fn rows(node: &Node) -> BTreeMap<Vec<u8>, Vec<u8>> {
    let of_the_log = [Table::Meta, Table::Leaves, Table::TreeNodes].map(|table| table as u8);
    let terms = table::prefix(NS, Table::LeafTerms);
    let mut rows = node.state.0.clone();
    rows.retain(|key, _| !of_the_log.contains(&key[4]) && !key.starts_with(&terms));
    rows
}

#[test]
fn a_removal_leaves_nothing_behind_and_touches_no_neighbour() {
    const LATER_MS: u64 = 40 * 24 * 60 * MINUTE_MS;
    for (is_asked_for, level) in [(true, 6), (false, 6), (true, FEATURE_LEVEL)] {
        let mut node = cluster();
        node.send(Some(ADMIN), Command::RaiseFeatureLevel(level));
        let below = create(&mut node, "below", None);
        let trial = create(&mut node, "trial", Some(MINUTE_MS));
        let above = create(&mut node, "above", None);
        let of_neighbours = |node: &Node| {
            let mut rows = rows(node);
            rows.retain(|key, _| {
                // Their search terms may reach the index later.
                let is_indexed_later = level > 6 && key[4] == Table::LeafTerms as u8;
                !is_indexed_later
                    && [below.0, above.0].iter().any(|id| key[..4] == id.0.to_be_bytes())
            });
            rows
        };
        let (neighbours, before) = (of_neighbours(&node), rows(&node));
        let intents = fill(&mut node, trial, 100);
        if is_asked_for {
            // The search terms of this leaf are written after the removal.
            let late = call(&mut node, 100);
            let entry = [
                inside(&mut node, trial, late),
                node.envelope(Some(ADMIN), remove("trial")),
                node.envelope(None, Command::Tick),
            ];
            assert_eq!(node.commit(&entry)[1], Reply::Namespace(trial.0));
        } else {
            node.wait_ms(MINUTE_MS);
            node.tick();
        }
        assert_eq!(query::namespaces(&node.state).unwrap().len(), 3);
        let mut steps = 0;
        while node.state.0.contains_key(&table::namespace(trial.0)) {
            assert_nothing_reaches_it(&mut node, trial, intents[0]);
            let before = node.state.0.len();
            node.tick();
            assert!(before <= node.state.0.len() + 3 * REMOVAL_ROWS_MAX, "a step is bounded");
            steps += 1;
        }
        assert!(steps > 3, "{steps}");
        assert_nothing_reaches_it(&mut node, trial, intents[0]);
        assert_eq!(of_neighbours(&node), neighbours);

        node.pass(LATER_MS);
        let is_new = |key: &Vec<u8>| !before.contains_key(key) && key[4] != Table::LeafTerms as u8;
        let left: Vec<_> = rows(&node).into_keys().filter(is_new).collect();
        assert!(left.is_empty(), "{left:?}");
        assert!(node.state.0.keys().all(|key| key[..4] != trial.0.0.to_be_bytes()));
        let submits = query::LeafSearch {
            namespaces: &[trial.0],
            terms: &[Term::kind("intent_submitted")],
            intent: None,
            from: 0,
            to: u64::MAX,
            order: Direction::Ascending,
            limit: 1,
        };
        assert_eq!(query::search(&node.state, submits).unwrap().entries, []);
        assert_eq!(node.state.0[&table::meta(table::Meta::RequestKeyCount)], [0]);
        let mut told = leaves(&node.state, &[NS], None, 100).entries;
        told.retain(|entry| matches!(entry.leaf.body, LeafBody::Temporary(_)));
        let told: Vec<_> = told.iter().map(|e| (e.leaf.body.kind(), e.leaf.actor)).collect();
        let admin = Some(AgentId(1));
        let remover = admin.filter(|_| is_asked_for);
        assert_eq!(told, [("temporary_namespace_created", admin), ("namespace_removed", remover)]);
        assert_eq!(create(&mut node, "trial", Some(1)).0, NamespaceId(above.0.0 + 1));
        assert!(replay(&node.entries, 7).0 == node.state.0);
    }
}

/// Neither a key nor the token of an order; and none of them stops the node.
fn assert_nothing_reaches_it(node: &mut Node, tenant: Tenant, intent: IntentId) {
    let submit = call(node, 0);
    assert_eq!(send(node, tenant, submit), Reply::Refused(Refusal::InvalidKey));
    let Command::IssueOrder(order) = issue(intent) else { unreachable!() };
    let report = ReportOrder {
        execution: order.execution,
        token: Some(order.token_hash),
        succeeded: true,
        effect: None,
        result: None,
        executed_at: None,
        doubt: None,
        states: None,
    };
    let unknown = Refusal::UnknownExecution { id: order.execution };
    assert_eq!(node.send(None, Command::ReportOrder(Box::new(report))), Reply::Refused(unknown));
}

#[test]
fn only_the_cluster_s_admins_remove_and_only_what_is_temporary() {
    let mut node = cluster();
    let sales = create(&mut node, "sales", None);
    let trial = create(&mut node, "trial", Some(MINUTE_MS));
    let cases = [
        ("default", Refusal::NotTemporary),
        ("sales", Refusal::NotTemporary),
        ("nowhere", Refusal::UnknownNamespace),
    ];
    for (name, refusal) in cases {
        assert_eq!(node.send(Some(ADMIN), remove(name)), Reply::Refused(refusal), "{name}");
    }
    let reviewer = node.register("rita", Role::Reviewer, None);
    for tenant in [(NS, reviewer), sales, trial] {
        assert!(matches!(send(&mut node, tenant, remove("trial")), Reply::Refused(_)));
    }
    let destinations = vec![http_destination("phone", false)];
    let channels = vec![channel("ops", &[Notice::InDoubt], &[])];
    for outward in [
        Command::ApplyDestinations(Box::new(ApplyDestinations { if_version: None, destinations })),
        Command::ApplyChannels(Box::new(ApplyChannels { if_version: None, channels })),
    ] {
        let refused = Reply::Refused(Refusal::InTemporaryNamespace);
        assert_eq!(send(&mut node, trial, outward.clone()), refused);
        assert!(matches!(send(&mut node, sales, outward), Reply::Policies { .. }));
    }
    assert_eq!(query::namespaces(&node.state).unwrap().len(), 3);
}

#[test]
fn removed_namespaces_do_not_count_for_the_limit() {
    let mut node = cluster();
    let last = table::meta(table::Meta::NamespaceCount);
    node.state.0.insert(last, codec::encode(&NAMESPACES_MAX));
    assert_eq!(create(&mut node, "next", None).0, NamespaceId(NAMESPACES_MAX + 1));
}
