//! Daily quotas, and rate limits that count what their gate covers.

use ledger::forms::quotas::{QuotaRow, SetQuota};
use ledger::forms::{Command, Reply};
use ledger::query;
use serde_json::{Value, json};
use types::{AgentId, KeyId, LogTime, NamespaceId, Quota, QuotaSubject, Role};

use crate::support::{ADMIN, Node, word};

const HOUR_MS: u64 = 3_600_000;
const REFUSED: &str = "refused: Quota";

fn node(policies: &str) -> Node {
    let mut node = Node::new();
    node.send(Some(ADMIN), Command::RaiseFeatureLevel(6));
    node.apply_policies(&[("gates.yaml", policies)]);
    node
}

fn to(resource: &str) -> Value {
    json!({ "resource": resource, "trigger": "write", "payload": { "note": "0123456789" } })
}

fn words(node: &mut Node, key: KeyId, resource: &str, count: usize) -> Vec<String> {
    (0..count).map(|_| word(&node.submit(key, &to(resource)))).collect()
}

fn set(node: &mut Node, by: KeyId, subject: QuotaSubject, limits: [Option<u64>; 2]) -> String {
    let row = QuotaRow { subject, quota: Quota::of([None, None, limits[0], limits[1]]) };
    let command = Command::SetQuota(Box::new(SetQuota { namespace: NamespaceId::DEFAULT, row }));
    word(&node.send(Some(by), command))
}

/// The additions of feature level 6 that quotas and rate limits make.
pub(crate) fn limited() -> Node {
    let mut node = node(
        "gate:\n  quotas: {per_owner: {intents_per_day: 2, requests_per_second: 5}}\n  \
         default_policy: {rate_limits: {per_agent_per_hour: 1, of: gate}}",
    );
    let agent = node.register("bot", Role::Agent, Some("team"));
    set(&mut node, ADMIN, QuotaSubject::Agent(AgentId(agent.0)), [None, Some(1_000)]);
    assert_eq!(words(&mut node, agent, "crm", 3), ["allowed", "blocked", REFUSED]);
    node
}

#[test]
fn an_exhausted_quota_stores_nothing_until_the_next_day() {
    let mut node = node(
        "gate:\n  default_policy: {require_approval_over: 9}\n  quotas:\n    \
         per_agent: {intents_per_day: 2}\n    per_owner: {intents_per_day: 3}\n    \
         per_namespace: {stored_bytes_per_day: 70}",
    );
    let [first, second] = ["a", "b"].map(|name| node.register(name, Role::Agent, Some("team")));
    let other = node.register("c", Role::Agent, None);
    for _day in 0..2 {
        let key = format!("key-{}", node.now.0);
        assert_eq!(word(&node.submit_once(first, &key, &to("crm"))), "allowed");
        assert_eq!(words(&mut node, first, "crm", 2), ["allowed", REFUSED]);
        assert_eq!(words(&mut node, second, "crm", 2), ["allowed", REFUSED], "the owner's");
        assert_eq!(words(&mut node, other, "crm", 2), ["allowed", REFUSED], "21 bytes each");
        let rows = node.state.0.len();
        assert_eq!(word(&node.submit_once(first, "new", &to("crm"))), REFUSED);
        assert_eq!(node.state.0.len(), rows);
        assert_eq!(word(&node.submit_once(first, &key, &to("crm"))), "replayed allowed");
        assert_eq!(words(&mut node, ADMIN, "crm", 1), ["allowed"], "people have no quota");
        node.wait_ms(24 * HOUR_MS);
    }
}

#[test]
fn operators_replace_the_limits_of_policy_but_only_tighten_that_of_a_namespace() {
    let mut node = node(
        "gate:\n  default_policy: {require_approval_over: 9}\n  quotas:\n    \
         per_agent: {intents_per_day: 1}\n    per_namespace: {intents_per_day: 4}",
    );
    let agent = node.register("bot", Role::Agent, None);
    let own = || QuotaSubject::Agent(AgentId(agent.0));
    assert_eq!(set(&mut node, agent, own(), [Some(9), None]), "refused: Role");
    let nobody = QuotaSubject::Agent(AgentId(0));
    assert_eq!(set(&mut node, ADMIN, nobody, [Some(9), None]), "refused: UnknownAgent");
    set(&mut node, ADMIN, own(), [Some(2), None]);
    assert_eq!(words(&mut node, agent, "crm", 3), ["allowed", "allowed", REFUSED]);
    set(&mut node, ADMIN, own(), [Some(9), None]);
    set(&mut node, ADMIN, QuotaSubject::Namespace, [Some(9), None]);
    assert_eq!(words(&mut node, agent, "crm", 3), ["allowed", "allowed", REFUSED]);
    set(&mut node, ADMIN, own(), [None, None]);
    let left = query::quotas_set(&node.state, NamespaceId::DEFAULT).unwrap();
    assert_eq!(left.iter().map(|row| &row.subject).collect::<Vec<_>>(), [&QuotaSubject::Namespace]);
}

fn ends_at(reply: &Reply) -> Option<LogTime> {
    let Reply::Submitted(_, content) = reply else { panic!("{reply:?}") };
    content.decision.rate_limit_ends_at
}

#[test]
fn a_rate_limit_of_a_gate_counts_neither_other_resources_nor_what_it_blocked() {
    let mut node = node(
        "gate:\n  resources:\n    crm: {rate_limits: {per_agent_per_hour: 2, of: gate}}\n    \
         mail: {rate_limits: {per_agent_per_hour: 1, of: gate}}\n    \
         logs: {require_approval_over: 9}",
    );
    let [agent, other] = ["a", "b"].map(|name| node.register(name, Role::Agent, None));
    let mut rows = Vec::new();
    for _day in 0..3 {
        words(&mut node, agent, "logs", 5);
        assert_eq!(words(&mut node, agent, "mail", 2), ["allowed", "blocked"]);
        assert_eq!(words(&mut node, other, "crm", 1), ["allowed"]);
        assert_eq!(words(&mut node, agent, "crm", 3), ["allowed", "allowed", "blocked"]);
        node.wait_ms(HOUR_MS / 2);
        let ends = ends_at(&node.submit(agent, &to("crm"))).unwrap();
        assert_eq!(ends_at(&node.submit(agent, &to("crm"))), Some(ends), "a retry changes nothing");
        node.now = LogTime(ends.0 - 1);
        assert_eq!(words(&mut node, agent, "crm", 1), ["blocked"]);
        node.now = ends;
        assert_eq!(words(&mut node, agent, "crm", 1), ["allowed"]);
        let counted = ledger::forms::table::Table::ScopeSubmits as u8;
        rows.push(node.state.0.keys().filter(|key| key[4] == counted).count());
        node.wait_ms(25 * HOUR_MS);
    }
    assert_eq!(rows[0], rows[2], "old times are deleted");
}

#[test]
fn a_limit_on_everything_says_when_it_ends_with_the_blocked_intent_counted() {
    let rule = "gate: {default_policy: {rate_limits: {per_agent_per_hour: 2}}}";
    for (before, expected) in [(1, "blocked"), (0, "allowed")] {
        let mut node = node(rule);
        let agent = node.register("bot", Role::Agent, None);
        let replies = [0; 3].map(|_| {
            node.wait_ms(60_000);
            node.submit(agent, &to("crm"))
        });
        node.now = LogTime(ends_at(&replies[2]).unwrap().0 - before);
        assert_eq!(words(&mut node, agent, "crm", 1), [expected]);
    }
    let mut older = Node::with_policies(&[("gates.yaml", rule)]);
    words(&mut older, ADMIN, "crm", 2);
    assert_eq!(ends_at(&older.submit(ADMIN, &to("crm"))), None, "older nodes store no end");
}
