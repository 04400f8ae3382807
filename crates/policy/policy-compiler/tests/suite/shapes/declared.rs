//! What a gate declares about records replaces the reader's own rules, for that gate alone.

use policy::Finding;
use policy::budgets::Quantity;
use policy_compiler::Engine;
use serde_json::{Value, json};
use types::Outcome::{Allow, Hold};

use super::{asking, judgement};
use crate::common::{engine, problems};

fn document(declaration: &str, rule: &str) -> String {
    format!("gates: [{{name: g, resource: r, {declaration}, policies: [{{{rule}}}]}}]")
}

fn declaring(declaration: &str, rule: &str) -> Engine {
    engine(&[("g.yaml", &document(declaration, rule))])
}

#[test]
fn a_declaration_gives_the_count_and_says_so() {
    let five = json!([{ "id": 1 }, { "id": 2 }, { "id": 3 }, { "id": 4 }, { "id": 5 }]);
    let by_mail =
        json!({ "sql": "DELETE FROM users WHERE email IN ('a@x.example', 'b@x.example')" });
    #[rustfmt::skip]
    let cases: [(&str, Value, _, &str); 11] = [
        ("records: a.b", json!({ "a": { "b": [1, 2] }, "c": five }), Allow, "2 records in `$.a.b`"),
        ("records: b", json!({ "b": five }), Hold, "5 records in `$.b`"),
        ("records: b", json!({ "b": five.to_string() }), Hold, "5 records in `$.b`"),
        ("records: b", json!({ "b": { "ann": 1, "bob": 2, "cy": 3 } }), Hold, "3 records in `$.b`"),
        ("records: b", json!({ "b": { "id": 1, "x": 2, "y": 3 } }), Allow, "1 record in `$.b`"),
        ("records: b", json!({ "b": "all" }), Hold, "`$.b` holds everything"),
        ("records: b", json!({ "c": 1 }), Hold, "`$.b` holds nothing"),
        ("one_record: true", json!({ "items": five, "filter": "x" }), Allow, "one record"),
        ("parts: [orders.items]", json!({ "orders": [{ "items": five }] }), Allow, "1 record in"),
        ("parts: [items]", json!({ "items": five, "more": five }), Hold, "5 records in `$.more`"),
        ("keys: [email]", by_mail.clone(), Allow, "2 records in"),
    ];
    for (declaration, payload, outcome, how) in cases {
        let engine = declaring(declaration, "require_approval_over: 2");
        let counted = asking(&payload).facts(&engine).counted.unwrap_or_default();
        assert_eq!(judgement(&engine, &payload).outcome, outcome, "{payload}: {counted}");
        let key = declaration.split(':').next().unwrap();
        assert!(
            counted.contains(how) && counted.contains(&format!("declares `{key}`")),
            "{counted}"
        );
    }
    let other_key = declaring("keys: [sku]", "require_approval_over: 2");
    assert_eq!(judgement(&other_key, &by_mail).outcome, Hold);
}

#[test]
fn conditions_and_windows_see_the_declared_records() {
    let payload = json!({ "amount": 5, "refunds": [{ "amount": 900 }], "seats": [1, 2, 3] });
    let cases = [
        ("one_record: true", "require_approval_when: record.amount > 200", Allow),
        ("records: refunds", "require_approval_when: record.amount > 200", Hold),
        ("records: refunds", "require_approval_when: count > 1", Allow),
    ];
    for (declaration, rule, outcome) in cases {
        let found = judgement(&declaring(declaration, rule), &payload);
        assert_eq!(found.outcome, outcome, "{declaration}, {rule}: {:?}", found.reasons);
    }
    for (declaration, records) in [("records: refunds", 1), ("records: seats", 3)] {
        let engine = declaring(declaration, "require_approval_over: {over: 9, within: 1h}");
        let facts = asking(&payload).facts(&engine);
        let charged = facts.findings[0].findings.iter().find_map(|finding| match finding {
            Finding::Charges(charges, None) => Some(charges[0].amount),
            _ => None,
        });
        assert_eq!(charged, Some(Quantity::from_whole(records)), "{declaration}");
    }
}

#[test]
fn a_declaration_does_not_lower_the_count_of_another_gate() {
    let gates = "gates: [
        {name: own, resource: r, one_record: true, policies: [{require_approval_over: 2}]},
        {name: wide, resource: '*', policies: [{require_approval_over: 3}]}]";
    let engine = engine(&[("g.yaml", gates)]);
    assert_eq!(judgement(&engine, &json!({ "ids": [1, 2, 3] })).outcome, Allow);
    assert_eq!(judgement(&engine, &json!({ "ids": [1, 2, 3, 4] })).outcome, Hold);
}

#[test]
fn declarations_that_contradict_each_other_are_refused() {
    let both = document("records: a, one_record: true", "require_approval_over: 2");
    let found = problems("g.yaml", &both);
    assert!(found[0].contains("`records` already says what the records are"), "{found:?}");
}
