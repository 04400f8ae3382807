//! Fuzzing expressions, from a policy file to a decision.
//!
//! Invariants: nothing panics; every problem names a place; an expression that fails never allows;
//! no reason contains a value that was looked up.

use std::sync::Arc;

use payloads::{Inputs, Payload, Subject};
use policy::Finding;
use policy_compiler::{Engine, SourceFile, compile};
use serde_json::json;
use types::{LookupAnswer, LookupResult, NamespaceId, Outcome};

use crate::support::{Target, shape};
use crate::{judged, proposal_of, refused};

#[rustfmt::skip]
const WORDS: [&[u8]; 40] = [
    b"payload.", b"record.", b"lookup.order", b".secret", b".items", b"lists.own", b"now", b"count",
    b" && ", b" || ", b" == ", b" < ", b" in ", b" ? 1 : 2", b" + ", b" * ", b" / 0", b" % ", b"!",
    b"-", b"(", b")", b"[0]", b"[", b"{1: 2}", b".?", b"null", b"1e400", b"0.1", b"'\\u00e9'",
    b"has(", b".all(x, ", b".map(x, [x, x])", b".matches('(a+)+$')", b"size(", b"timestamp(",
    b"duration('1h')", b"decimal(", b"cel.bind(v, ", b".split('')",
];

const SEEDS: [&str; 6] = [
    "record.amount * 1.5 > lookup.order.total",
    "lookup.order.items.exists(i, i.sku == payload.sku && i.secret.size() > 3)",
    "now - timestamp(lookup.order.at) > duration('24h') || count in [1, 2]",
    "payload.tags.filter(t, !(t in lists.own)).map(t, t + t).join(',').matches('a+')",
    "cel.bind(v, lookup.order.?secret.orValue(''), {'a': v}[v] == int(v))",
    "has(context.reason) ? decimal(lookup.order.secret) / 3 <= 1 : false",
];

/// No mutation of the seeds and words spells this.
const SECRET: &str = "Zq7Xk9Wv";

#[test]
fn expressions_are_refused_or_evaluated_and_errors_never_allow() {
    let order = json!({
        "total": 10, "at": "2027-01-01T00:00:00Z", "secret": SECRET, SECRET: 1,
        "items": [{ "sku": "a", "secret": SECRET }],
    });
    let payload = Payload::Json(json!({ "id": 1, "amount": 7, "sku": "a", "tags": ["a", "b"] }));
    let proposal = proposal_of(&json!({}), &payload);
    let seeds = SEEDS.map(|seed| seed.as_bytes().to_vec()).into();
    let target =
        Target { name: "expression", iterations: 1_000, words: &WORDS, seeds, structure: None };
    target.run(|bytes| {
        let source = String::from_utf8_lossy(bytes);
        let document = json!({
            "lists": { "own": ["a"] },
            "lookups": { "order": { "destination": "shop", "id": "payload.id" } },
            "gates": [{ "name": "g", "resource": "*", "policies": [
                { "block_when": source },
                { "budgets": [{ "name": "b", "sum": source, "max": 5, "within": "1h" }] },
            ] }],
        });
        let text = document.to_string();
        let engine = match compile(&[SourceFile { name: "p.yaml".into(), bytes: text.into() }]) {
            Ok(compiled) => Engine::new(Arc::new(compiled.set), 1),
            Err(problems) => return refused(&problems, bytes.len() + 1),
        };
        let facts_with = |answers: &[LookupAnswer]| {
            let (namespace, proposal, payload) = (NamespaceId::DEFAULT, &proposal, &payload);
            let inputs = Inputs { answers, ..Inputs::default() };
            let (metadata, has_rows) = (None, false);
            engine.facts(&Subject { namespace, proposal, payload, metadata, has_rows, inputs })
        };
        let unread = facts_with(&[]);
        let is_allowed = judged(&unread, engine.set()).outcome == Outcome::Allow;
        assert!(unread.wanted().is_empty() || !is_allowed, "allowed before its look-ups");
        let answer =
            |request| LookupAnswer { request, result: LookupResult::Found(order.to_string()) };
        let facts = facts_with(&unread.wanted().iter().cloned().map(answer).collect::<Vec<_>>());
        let reasons = judged(&facts, engine.set()).reasons;
        assert!(!format!("{reasons:?}").contains(SECRET), "{reasons:?}");
        match &facts.findings[0].findings[0] {
            Finding::Failed(why) => shape(why.rsplit('`').next().unwrap_or(why)),
            found => matches!(found, Finding::Silent).to_string(),
        }
    });
}
