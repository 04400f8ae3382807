//! Search in the audit log: every query gets what reading all leaves would give, in either order
//! and page by page, with a cost that depends on the matches.

use ledger::forms::audit::{Leaf, LeafBody, Term};
use ledger::forms::execution::AttemptEnd;
use ledger::forms::{Command, Reply};
use ledger::query::{self, Direction, LeafSearch};
use proptest::prelude::*;
use serde_json::json;
use types::limits::PAGE_LOOKS_MAX;
use types::*;

use crate::support::{ADMIN, NS, Node, accepted, http_destination};

const GATES: &str = "gates:
  - name: large
    resource: crm.*
    policies: [{require_approval_over: 10}]
  - name: calls
    resource: phone
    policies: [{idempotency_key: {window_seconds: 300, key: lead_id}}]
  - name: all
    resource: \"*\"
    policies: [{require_approval_over: 500}]
";
const RESOURCES: [&str; 3] = ["crm.contacts", "crm.deals", "phone"];

/// A log with many kinds of leaves of three agents. The feature level is raised before one step.
fn history(steps: &[(usize, usize, u64)], raised_at: usize) -> (Node, Vec<KeyId>) {
    let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
    node.apply_destinations(vec![http_destination("phone", true)]);
    let agents: Vec<KeyId> =
        ["a", "b", "c"].iter().map(|name| node.register(name, Role::Agent, None)).collect();
    let person = node.register("rita", Role::Reviewer, None);
    let epoch = node.take_over();
    let mut last = None;
    for (step, (agent, resource, count)) in steps.iter().enumerate() {
        if step == raised_at {
            node.send(Some(ADMIN), Command::RaiseFeatureLevel(levels::FEATURE_LEVEL));
        }
        let resource = RESOURCES[*resource];
        let request = json!({
            "resource": resource, "recordCount": count, "payload": {"lead_id": count % 7},
        });
        let reply = node.submit(agents[*agent], &request);
        node.wait_ms(1_000);
        let Reply::Submitted(head, _) = reply else { continue };
        // Each intent continues after the submit of the next one.
        let Some(head) = last.replace(head) else { continue };
        match (head.phase, count % 3) {
            (Phase::Held, 0) => _ = node.reject(person, head.id),
            (Phase::Held, 1) => _ = node.approve(person, head.id, None),
            (Phase::Allowed, _) if resource == "phone" => {
                if let Reply::Claimed(order, _) = node.claim(epoch, head.id) {
                    let ended =
                        if count % 2 == 0 { AttemptEnd::Succeeded } else { AttemptEnd::InDoubt };
                    node.report_attempt(order.id, ended);
                }
            }
            _ => {}
        }
    }
    (node, agents)
}

/// Whether a leaf matches, computed from what readers see of it.
fn has(node: &Node, leaf: &Leaf, asked: &SearchTerms) -> bool {
    let of_intent =
        |test: &dyn Fn(&ledger::forms::intents::Head, &ledger::forms::intents::Content) -> bool| {
            leaf.intent.is_some_and(|id| {
                let head = node.head(id);
                let content = query::content(&node.state, NS, id, head.revision).unwrap();
                test(&head, &content)
            })
        };
    let gates = |content: &ledger::forms::intents::Content, gate: &str| {
        let mut sources = content.decision.reasons.iter().map(|reason| &reason.source);
        sources.any(|source| *source == RuleSource::Gate(gate.into()))
    };
    asked.agent.is_none_or(|agent| of_intent(&|head, _| head.agent == agent))
        && asked.actor.is_none_or(|actor| leaf.actor == Some(actor))
        && asked.resource.is_none_or(|name| of_intent(&|_, c| c.proposal.destination == name))
        && asked.gate.is_none_or(|gate| of_intent(&|_, content| gates(content, gate)))
        && asked.kind.is_none_or(|kind| leaf.body.kind() == kind)
        && (asked.any_kind.is_empty() || asked.any_kind.contains(&leaf.body.kind()))
        && asked.phase.is_none_or(|phase| leaf.body.phase() == Some(phase))
        && asked.intent.is_none_or(|intent| leaf.intent == Some(intent))
}

#[derive(Debug, Clone, Default)]
struct SearchTerms {
    agent: Option<AgentId>,
    actor: Option<AgentId>,
    resource: Option<&'static str>,
    gate: Option<&'static str>,
    kind: Option<&'static str>,
    any_kind: &'static [&'static str],
    phase: Option<Phase>,
    intent: Option<IntentId>,
}

impl SearchTerms {
    fn terms(&self) -> Vec<Term> {
        let mut terms = Vec::new();
        terms.extend(self.agent.map(Term::agent));
        terms.extend(self.actor.map(Term::actor));
        terms.extend(self.resource.map(Term::resource));
        terms.extend(self.gate.map(Term::gate));
        terms.extend(self.kind.map(Term::kind));
        terms.extend(self.phase.map(Term::phase));
        terms
    }
}

/// All pages of a query, put together.
fn found(
    node: &Node,
    asked: &SearchTerms,
    span: (u64, u64),
    order: Direction,
    limit: usize,
) -> Vec<u64> {
    let terms = asked.terms();
    let (mut from, mut to) = span;
    let (mut all, mut pages) = (Vec::new(), 0);
    loop {
        let namespaces = &[NS, NamespaceId::CLUSTER];
        let search =
            LeafSearch { namespaces, terms: &terms, intent: asked.intent, from, to, order, limit };
        let any_of: Vec<Term> = asked.any_kind.iter().map(|kind| Term::kind(kind)).collect();
        let page = query::search_any(&node.state, search, &any_of).unwrap();
        assert!(page.entries.len() <= limit);
        all.extend(page.entries.iter().map(|entry| entry.leaf.sequence));
        pages += 1;
        assert!(pages < 10_000, "it goes round and round");
        match (page.next, order) {
            (None, _) => return all,
            (Some(last), Direction::Ascending) => from = last + 1,
            (Some(last), Direction::Descending) => to = last,
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..ProptestConfig::default() })]

    /// No filter, order, span or length of pages loses a leaf, adds one or shows one twice.
    #[test]
    fn a_search_finds_what_reading_everything_finds(
        steps in prop::collection::vec((0..3_usize, 0..3_usize, 1..20_u64), 1..60),
        raised_at in 0..30_usize,
        questions in prop::collection::vec(
            (0..5_usize, 0..5_usize, 0..5_usize, 0..5_usize, 0..5_usize, 0..9_usize,
             1..12_usize, any::<(u16, u16)>()),
            12,
        ),
    ) {
        let (node, agents) = history(&steps, raised_at);
        let size = query::tree(&node.state).unwrap().0;
        let leaf = |at: u64| query::leaf(&node.state, at).unwrap().unwrap().0;
        let all: Vec<Leaf> = (0..size).map(leaf).collect();
        let intents: Vec<IntentId> = all.iter().filter_map(|leaf| leaf.intent).collect();
        for (agent, resource, gate, kind, phase, more, limit, (one, other)) in questions {
            let agents: Vec<AgentId> = agents.iter().map(|key| AgentId(key.0)).collect();
            let asked = SearchTerms {
                agent: agents.get(agent).copied(),
                resource: RESOURCES.get(resource).copied(),
                gate: ["large", "calls", "all", "none"].get(gate).copied(),
                kind: ["intent_submitted", "duplicate_refused", "execution_requested"]
                    .get(kind).copied(),
                any_kind: if one % 2 == 0 {
                    &[]
                } else {
                    &["duplicate_refused", "execution_requested", "frozen", "rejected"]
                },
                phase: [Phase::Allowed, Phase::Held, Phase::InDoubt].get(phase).copied(),
                actor: (more == 1).then(|| agents[0]),
                intent: (more == 2).then(|| intents.get(usize::from(one) % intents.len().max(1)))
                    .flatten().copied(),
            };
            // Most queries have few terms.
            let asked = if more > 4 {
                let SearchTerms { agent, kind, any_kind, .. } = asked;
                SearchTerms { agent, kind, any_kind, ..SearchTerms::default() }
            } else {
                asked
            };
            let span = (u64::from(one) % (size + 2), u64::from(other) % (size + 2));
            for span in [(0, size), span] {
                let inside = all.iter().filter(|leaf| (span.0..span.1).contains(&leaf.sequence));
                let mut expected: Vec<u64> = inside
                    .filter(|leaf| has(&node, leaf, &asked)).map(|leaf| leaf.sequence).collect();
                let shown = found(&node, &asked, span, Direction::Ascending, limit);
                prop_assert_eq!(&shown, &expected, "{:?} {:?}", asked, span);
                expected.reverse();
                let shown = found(&node, &asked, span, Direction::Descending, limit);
                prop_assert_eq!(&shown, &expected, "{:?} {:?}, newest first", asked, span);
            }
        }
        for leaf in &all {
            let before = all[..usize::try_from(leaf.sequence).unwrap()].iter();
            let is_same = |one: &&Leaf| leaf.intent.is_some() && one.intent == leaf.intent;
            let previous = before.rev().find(is_same);
            prop_assert_eq!(leaf.previous, previous.map(|leaf| leaf.sequence));
            prop_assert!(LeafBody::KINDS.contains(&leaf.body.kind()), "{}", leaf.body.kind());
        }
    }
}

/// The leaves of one log entry share a row of the index, and rows are read a few at a time.
#[test]
fn a_search_that_begins_within_a_log_entry_continues_to_the_end() {
    let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
    let agent = node.register("a", Role::Agent, None);
    let request = json!({"resource": RESOURCES[0], "recordCount": 1, "payload": {}});
    let first = query::tree_size(&node.state).unwrap();
    for submits in [vec![3], vec![1; 40], vec![3]].concat() {
        let envelope = |_| {
            let submit = Command::Submit(Box::new(node.submission(&request)));
            node.envelope(Some(agent), submit)
        };
        let envelopes: Vec<_> = (0..submits).map(envelope).collect();
        node.commit(&envelopes);
    }
    let (from, to) = (first + 1, query::tree_size(&node.state).unwrap() - 1);
    let asked = SearchTerms { agent: Some(AgentId(agent.0)), ..SearchTerms::default() };
    let search = |order| found(&node, &asked, (from, to), order, 50);
    assert_eq!(search(Direction::Ascending), (from..to).collect::<Vec<_>>());
    assert_eq!(search(Direction::Descending), (from..to).rev().collect::<Vec<_>>());
}

#[test]
fn time_is_found_by_halves() {
    let (node, _) = history(&[(0, 0, 1), (1, 1, 1), (2, 2, 1), (0, 2, 2)], 0);
    let size = query::tree(&node.state).unwrap().0;
    let times: Vec<LogTime> =
        (0..size).map(|at| query::leaf(&node.state, at).unwrap().unwrap().0.time).collect();
    for time in times.iter().flat_map(|time| [time.0 - 1, time.0, time.0 + 1]) {
        let expected = times.iter().position(|at| at.0 >= time).unwrap_or(times.len());
        let found = query::first_leaf_since(&node.state, LogTime(time)).unwrap();
        assert_eq!(found, expected as u64, "{time}");
    }
}

#[test]
fn words_that_nearly_never_meet_are_looked_for_in_bounded_pages() {
    let mut node = Node::with_policies(&[("gates.yaml", GATES)]);
    let agents = ["a", "b"].map(|name| node.register(name, Role::Agent, None));
    for count in 0..PAGE_LOOKS_MAX as u64 {
        let (agent, resource) = ((count % 2) as usize, RESOURCES[(count % 2) as usize]);
        let request = json!({"resource": resource, "recordCount": 1, "payload": {"a": count}});
        accepted(&node.submit(agents[agent], &request));
    }
    let last = json!({"resource": RESOURCES[1], "recordCount": 1, "payload": {}});
    let id = accepted(&node.submit(agents[0], &last));
    let asked = SearchTerms {
        agent: Some(AgentId(agents[0].0)),
        resource: Some(RESOURCES[1]),
        ..SearchTerms::default()
    };
    let (terms, size) = (asked.terms(), query::tree(&node.state).unwrap().0);
    let order = Direction::Ascending;
    let search = LeafSearch {
        namespaces: &[NS],
        terms: &terms,
        intent: None,
        from: 0,
        to: size,
        order,
        limit: 5,
    };
    let page = query::search(&node.state, search).unwrap();
    assert!(page.entries.is_empty() && page.next.is_some(), "{page:?}");
    let only = found(&node, &asked, (0, size), order, 5);
    assert_eq!(only, [node.head(id).first_leaf]);
    assert_eq!(node.head(id).agent, AgentId(agents[0].0));
    assert_ne!(agents[0], ADMIN);
}
