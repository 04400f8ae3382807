//! The `approvers` of a rule: where they can be written, and when they are asked.

use policy_compiler::beyond_people;
use types::codec;

use crate::common::{Ask, compiled, gate, problems};

const LEGAL: &str = "approvers: {group: legal}";

fn in_gate(settings: &str, rules: &str) -> String {
    format!("gates: [{{name: g, resource: r, {settings} policies: [{rules}]}}]")
}

#[test]
#[rustfmt::skip]
fn approvers_are_asked_only_if_their_rule_holds() {
    let cases = [
        // the rule, a payload, whether Legal is asked
        ("require_approval_when: {if: payload.n > 5, LEGAL}", r#"{"n": 5}"#, false),
        ("require_approval_when: {if: payload.n > 5, LEGAL}", r#"{"n": 6}"#, true),
        ("require_approval_when: payload.n > 5, LEGAL", r#"{"n": 6}"#, true),
        ("require_approval_when: payload.n > 5, LEGAL", r#"{"other": 1}"#, true),
        ("require_approval_over: 1, LEGAL", r#"[{"id": 1}]"#, false),
        ("require_approval_over: 1, LEGAL", r#"[{"id": 1}, {"id": 2}]"#, true),
        ("require_approval_if_clears: {LEGAL}", r#"{"note": ""}"#, true),
        ("budgets: [{name: b, sum: payload.n, max: 9, each: day, LEGAL}]", r#"{"n": 1}"#, false),
        ("budgets: [{name: b, sum: payload.n, max: 9, each: day, LEGAL}]", r#"{"m": 1}"#, true),
    ];
    for (rule, payload, is_asked) in cases {
        let held = rule.replace("LEGAL", LEGAL);
        let engine = gate(&format!("{{require_approval: always}}, {{{held}}}"));
        let needs = Ask::under(&engine).json(payload).judged(&engine).approvals.all_of;
        let groups: Vec<_> = needs.iter().map(|need| need.group.as_str()).collect();
        assert_eq!(groups, Vec::from_iter(is_asked.then_some("legal")), "{rule} on {payload}");
    }
}

#[test]
#[rustfmt::skip]
fn misplaced_approvers_are_refused_with_advice_that_works() {
    let cases = [
        // the rules, a part of the error, the rules as the error advises
        ("{block_when: 'true', LEGAL}", "use a rule that holds",
         "{require_approval_when: 'true', LEGAL}"),
        ("{budgets: [{name: b, max: 1, each: day, over: block, LEGAL}]}", "remove `approvers`",
         "{budgets: [{name: b, max: 1, each: day, over: block}]}"),
        ("{expires_after: 1h, LEGAL}", "move them to such a rule",
         "{expires_after: 1h}, {require_approval: always, LEGAL}"),
        ("{require_approval_when: {if: 'true', owner_may_confirm: true, LEGAL}}", "write either",
         "{require_approval_when: {if: 'true', LEGAL}}"),
        ("{require_approval_when: {if: 'true', LEGAL}, LEGAL}", "inside the rule or next to it",
         "{require_approval_when: {if: 'true'}, LEGAL}"),
        ("{require_approval: always, require_approval_over: 1, LEGAL}", "list entry of their own",
         "{require_approval: always}, {require_approval_over: 1, LEGAL}"),
        ("{require_approval: always}, {LEGAL}", "did you mean `require_approvals`?",
         "{require_approval: always}, {require_approvals: {group: legal}}"),
        ("{require_approval: always, approvers: {from: {by: payload.a, table: {a: b}}, \
          fallback: legal}}", "name a `group`", "{require_approval: always, LEGAL}"),
    ];
    let check = |rules: &str| problems("g.yaml", &in_gate("", &rules.replace("LEGAL", LEGAL)));
    for (wrong, error, advised) in cases {
        let found = check(wrong);
        assert!(found.iter().any(|problem| problem.contains(error)), "{wrong}: {found:?}");
        assert_eq!(check(advised), [""; 0], "{advised}");
    }
    let step = format!("require_approval_over: {{over: 1, {LEGAL}}}");
    assert!(problems("p.yaml", &step)[0].ends_with("move the rule to a gate"));
    assert_eq!(check(&step), [""; 0]);
}

#[test]
fn approvers_must_exist_and_see_the_intent() {
    let rule = format!("{{require_approval: always, {LEGAL}}}");
    let found = problems("g.yaml", &in_gate("visible_to: [hr],", &rule));
    assert!(found[0].contains("group `legal` cannot see the intents"), "{found:?}");
    let set = compiled(&[("g.yaml", &in_gate("", "{require_approval: always, approvers: 3}"))]).set;
    assert!(beyond_people(&set, 2)[0].message.starts_with("`approvers: 3` asks for more people"));
}

#[test]
fn a_rule_has_stable_bytes_with_and_without_approvers() {
    let bytes = |more: &str| {
        let engine = gate(&format!("{{require_approval: always, {more}}}"));
        types::hex(&codec::encode(&engine.set().gates[0].rules.rules[0]))
    };
    assert_eq!(bytes(""), "820182008180");
    assert_eq!(bytes(LEGAL), "840182008180f682018182656c6567616c01");
}
