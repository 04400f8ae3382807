//! Named expressions, macros with two variables, and lists as `resource`.

use types::Outcome::{Allow, Block};

use crate::common::{Ask, compiled, engine, gate, problems, warnings};

/// Equal rules have equal look-ups, records, hidden keys, totals and digests.
#[test]
fn names_compile_to_the_same_rules_as_their_definitions() {
    let named = "\
lookups: {order: {destination: shop, path: '/orders/{expr.id}'}}
gates:
- name: g
  resource: r
  when: has(expr.id)
  policies:
  - block_when: expr.late
  - budgets: [{name: b, sum: expr.old, max: 5, per: [expr.buyer], within: 1h}]
  - hold_after: {resource: r, same: expr.buyer, within: 1h}
";
    let (mut plain, mut names) = (named.to_owned(), "expressions:".to_owned());
    for (name, source) in [
        ("late", "now > timestamp(expr.order.due)"),
        ("buyer", "expr.order.buyer"),
        ("order", "lookup.order"),
        ("id", "record.id"),
        ("old", "before.amount"),
    ] {
        plain = plain.replace(&format!("expr.{name}"), source);
        names += &format!("\n  {name}: {source}");
    }
    let engine = engine(&[("g.yaml", named), ("names.yaml", &names)]);
    let plain = compiled(&[("g.yaml", &plain)]).set;
    assert_eq!((&engine.set().gates, &engine.set().lookups), (&plain.gates, &plain.lookups));
    assert_eq!(engine.expression_fault("!expr.late"), None);
}

#[test]
#[rustfmt::skip]
fn mistakes_with_names_are_reported_where_they_are_written() {
    let cases = [
        ("total: count + 1000", "expr.total > cuont", "4:30: unknown variable `cuont`"),
        ("total: count", "expr.totl > 1", "(did you mean `expr.total`?)"),
        ("total: cuont", "expr.total > 1", "1:22: unknown variable `cuont`"),
        ("total: cuont", "1 < expr.total", "4:21: in `expr.total`: unknown variable `cuont`"),
        ("total: count", "1 < .expr.total", "write `expr.total`"),
        ("a: expr.b, b: expr.a", "true", "depends on itself"),
        ("a: lookup.x}\nlookups: {x: {destination: d, id: expr.a}", "expr.a", "circle of look-ups"),
    ];
    for (names, rule, expected) in cases {
        let text = format!(
            "expressions: {{{names}}}\ngates:\n- {{name: g, resource: r, policies: [\n    \
             block_when: {rule}]}}"
        );
        let found = problems("g.yaml", &text).join("\n");
        assert!(found.contains(expected), "{text}: {found}");
    }
    let found = warnings("g.yaml", "expressions: {a: count, b: expr.a}").join("\n");
    assert!(found.contains("no rule uses `expr.b`") && !found.contains("expr.a"), "{found}");
}

#[test]
fn a_gate_judges_each_listed_resource_once() {
    let gates = "gates:
- {name: g, resource: [pay.card, pay_card, 'bank.*', bank.wire], policies: [block_when: count > 0]}
- {name: rest, resource: '*', policies: [block_when: count > 5]}";
    let engine = engine(&[("g.yaml", gates)]);
    for (resource, outcome, reasons) in [
        ("pay.card", Block, 1),
        ("bank.wire", Block, 1),
        ("bank.Wire", Block, 1),
        ("Pay.Card", Block, 2),
        ("mail", Allow, 0),
    ] {
        let found = Ask::to(resource).json(r#"{"a": 1}"#).judged(&engine);
        assert_eq!((found.outcome, found.reasons.len()), (outcome, reasons), "{resource}");
    }
    let empty = "gates: [{name: g, resource: [], policies: [block_if_pii]}]";
    assert!(problems("g.yaml", empty)[0].contains("expected 1 to"));
}

#[test]
fn failed_expressions_are_told_apart_from_objections() {
    for (rule, expected) in [
        ("block_when: payload.b > 0", true),
        ("require_approval_when: {if: payload.b > 0, message: Ask.}", true),
        ("budgets: [{name: n, sum: payload.b, max: 1, within: 1h}]", true),
        ("require_earlier: {resource: r, same: payload.b, within: 1h}", true),
        ("require_approval_when: payload.a > 0", false),
        ("require_approval: always", false),
    ] {
        let found = Ask::to("r").json(r#"{"a": 1}"#).judged(&gate(rule));
        assert_eq!(found.reasons[0].is_evaluation_error(), expected, "{rule}");
    }
}
