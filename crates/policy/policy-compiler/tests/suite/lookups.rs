//! Look-ups: which reads an intent wants, round by round, and what rules make of the answers.

use policy_compiler::Engine;
use serde_json::{Value, json};
use types::Outcome::{Allow, Block, Hold};
use types::{Incomplete, LookupAnswer, LookupOptions, LookupResult, Outcome};

use crate::common::{Ask, compiled, engine, refused, verdict};

const LOOKUPS: &str = r#"
lookups:
  order: { destination: shop, id: record.order }
  customer: { destination: shop, query: "select * from c where id = $1", params: [lookup.order.by] }
  parts: { destination: shop, path: "/parts/{item}/stock", for_each: payload.codes }
  unused: { destination: shop, id: payload.order }
"#;

fn blocking(expression: &str) -> Engine {
    let gate = json!({ "gates": [
        { "name": "g", "resource": "r", "policies": [{ "block_when": expression }] },
    ] });
    engine(&[("gates.yaml", &gate.to_string()), ("lookups.yaml", LOOKUPS)])
}

/// Answers round by round. Returns the keys of each round, the outcome and its message.
fn run(engine: &Engine, payload: &str) -> (String, Outcome, String) {
    let (mut ask, mut rounds) = (Ask::to("r").json(payload), Vec::new());
    loop {
        let (wanted, judgement) = (ask.facts(engine).wanted().to_vec(), ask.judged(engine));
        if wanted.is_empty() {
            return (rounds.join(" | "), judgement.outcome, verdict(&judgement).1.to_owned());
        }
        assert_ne!(judgement.outcome, Allow, "allowed before its look-ups were read");
        rounds.push(wanted.iter().map(|one| one.keys.join(",")).collect::<Vec<_>>().join(" "));
        for request in wanted {
            let result = match request.keys[0].as_str() {
                "o1" => LookupResult::Found(r#"{"total": 180, "by": 7}"#.into()),
                "o2" => LookupResult::Found(r#"{"total": 50, "by": null}"#.into()),
                "7" => LookupResult::Found(r#"{"is_banned": true}"#.into()),
                "down" => LookupResult::Failed("password rejected for 10.0.0.1".into()),
                _ => LookupResult::NotFound,
            };
            ask.answers.push(LookupAnswer { request, result });
        }
    }
}

#[test]
#[rustfmt::skip]
fn only_what_rules_name_is_read_and_each_key_once() {
    const OVER: &str = "record.amount > lookup.order.total";
    let cases = [
        (OVER, r#"{"order": "o1", "amount": 180}"#, "o1", Allow, ""),
        (OVER, r#"[{"order": "o1", "amount": 60}, {"order": "o2", "amount": 60},
                   {"order": "o1", "amount": 1}]"#, "o1 o2", Block, "is true"),
        (OVER, r#"{"order": "o9", "amount": 1}"#, "o9", Hold, "`lookup.order` is null"),
        (OVER, r#"{"amount": 1}"#, "", Hold, "`record.order` is missing"),
        (OVER, r#"{"order": {"a": 1}, "amount": 1}"#, "", Hold, "needs a string or a number"),
        ("lookup.order == null", r#"{"order": "o9"}"#, "o9", Block, "is true"),
        ("has(record.order) && lookup.order == null", r#"{"note": 1}"#, "", Allow, ""),
        ("lookup.customer.is_banned", r#"{"order": "o1"}"#, "o1 | 7", Block, "is true"),
        ("lookup.customer != null", r#"{"order": "o2"}"#, "o2", Allow, ""),
        ("lookup.parts.map(p, p == null) == [false, true]", r#"{"codes": [7, "x"]}"#, "7 x",
         Block, "is true"),
        // A failure holds whatever else the expression says, and its cause stays out of the reason.
        ("false && lookup.order == null", r#"{"order": "down"}"#, "down", Hold,
         "evaluated: the look-up `order` failed"),
    ];
    for (expression, payload, rounds, outcome, message) in cases {
        let found = run(&blocking(expression), payload);
        assert_eq!((found.0.as_str(), found.1), (rounds, outcome), "{expression} {payload}");
        assert!(found.2.contains(message) && !found.2.contains("password"), "{}", found.2);
    }
}

#[test]
fn a_gate_that_does_not_apply_reads_nothing_for_its_rules() {
    let gates = "gates: [{name: g, resource: r, when: lookup.order.total > 100, \
                 policies: [{block_when: size(lookup.parts) > 0}]}]";
    let engine = engine(&[("gates.yaml", gates), ("lookups.yaml", LOOKUPS)]);
    for (order, rounds, outcome) in [("o1", "o1 | 7", Block), ("o2", "o2", Allow)] {
        let found = run(&engine, &format!(r#"{{"order": "{order}", "codes": [7]}}"#));
        assert_eq!((found.0.as_str(), found.1), (rounds, outcome));
    }
}

/// A record with `set` is evaluated as a copy, whose memory the next record's `before` may reuse.
#[test]
fn an_approval_is_bound_only_to_the_fields_that_a_rule_has_read() {
    let engine = blocking("record.order.amount > before.account.balance");
    let bound = |note: u32| {
        let ids = || (0..50).map(|id| id.to_string());
        let record = |id| json!({ "id": id, "set": { "order": { "amount": 2 } } });
        let records: Vec<_> = ids().map(record).collect();
        let mut ask = Ask::to("r").json(&json!({ "records": records }).to_string());
        let facts = |ask: &Ask| {
            let mut subject = ask.subject();
            subject.inputs.target = Some("shop");
            engine.facts(&subject)
        };
        let row = |id| (id, json!({ "account": { "a_note": note, "balance": 1, "note": note } }));
        let result = LookupResult::Found(Value::Object(ids().map(row).collect()).to_string());
        ask.answers.push(LookupAnswer { request: facts(&ask).wanted()[0].clone(), result });
        facts(&ask).evidence.unwrap().bindings
    };
    assert_eq!(bound(0).len(), 1);
    assert!((1..10).all(|note| bound(note) == bound(0)), "{:?}", bound(0));
}

#[test]
fn the_number_of_reads_is_bounded() {
    let engine = blocking("lookup.order != null");
    for (count, outcome) in [(100, Allow), (101, Hold)] {
        let records: Vec<_> = (0..count).map(|at| format!(r#"{{"order": "x{at}"}}"#)).collect();
        let (rounds, found, _) = run(&engine, &format!("[{}]", records.join(",")));
        assert_eq!((rounds.split(' ').count(), found), (100, outcome));
    }
}

#[test]
#[rustfmt::skip]
fn a_declaration_that_cannot_work_is_refused() {
    refused(&[
        ("lookups: {a: {destination: d}}",
         "1:14: a look-up needs exactly one of `id`, `path` and `query`"),
        ("lookups: {a: {destination: d, id: lookup.a.next}}",
         "1:11: the look-up `a` depends on a circle of look-ups, or on a chain of more than 4"),
        ("lookups: {a: {destination: d, path: '/a/{{payload.id}}'}}",
         "1:37: a key of a path stands in single braces, as in `{payload.id}`"),
        ("lookups: {a: {destination: d, query: select 1, params: [payload.id]}}",
         "1:38: the query does not use `$1`, which `params` lists"),
        ("lists: {own-domains: [a]}",
         "1:9: expressions cannot refer to `own-domains`: a name has letters, digits and `_`, and \
          begins with a letter"),
    ]);
}

#[test]
fn pins_are_stored_as_paths() {
    for (pin, expected) in [("all", &[""][..]), ("[payee.iban, all]", &["payee.iban", "all"])] {
        let text = format!("lookups: {{a: {{destination: d, id: payload.id, pin: {pin}}}}}");
        let set = compiled(&[("p.yaml", &text)]).set;
        assert_eq!(set.lookups[0].pins, expected);
    }
}

#[test]
#[rustfmt::skip]
fn a_pin_that_is_not_a_dot_path_is_refused() {
    refused(&[
        ("lookups: {a: {destination: d, path: /a, pin: total}}",
         "1:46: expected `all`, or a list of dot paths such as `[payee.iban, total]`"),
        ("lookups: {a: {destination: d, path: /a, pin: [a..b]}}",
         "1:47: expected a dot path such as `customer.id`"),
        ("lookups: {a: {destination: d, path: /a, pin: [a.*.b]}}",
         "1:47: a pinned path has no brackets or `*`; write `lines.price` to pin the price of \
          every item of `lines`"),
    ]);
}

#[test]
fn options_reach_the_read() {
    let cases = [
        ("accept: [cached]", vec![Incomplete::Cached], false),
        ("follow_links: true", vec![], true),
    ];
    for (option, accepted, follows_links) in cases {
        let text = format!(
            "lookups: {{a: {{destination: d, path: /a, {option}}}}}\n\
             gates: [{{name: g, resource: r, policies: [block_when: lookup.a == null]}}]"
        );
        let facts = Ask::to("r").facts(&engine(&[("p.yaml", &text)]));
        assert_eq!(facts.wanted()[0].options, LookupOptions { accepted, follows_links });
    }
}

#[test]
#[rustfmt::skip]
fn options_that_cannot_apply_are_refused() {
    refused(&[
        ("lookups: {a: {destination: d, follow_links: true, query: select 1}}",
         "1:45: a `query` has no pages; remove `follow_links`"),
        ("lookups: {a: {destination: d, follow_links: true, path: /a, accept: [first_page]}}",
         "1:45: `follow_links` reads all pages; remove it or `first_page`"),
    ]);
}
