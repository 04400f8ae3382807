//! Conditions: their fields, types and values, and whether they can be true.

use proptest::prelude::*;
use types::Outcome;

use super::{DECLARED, check, gate};
use crate::common::{Ask, engine, warnings};

fn blocking(condition: &str) -> String {
    gate("bank.pay", &format!("block_when: |-\n      {condition}"))
}

#[test]
#[rustfmt::skip]
fn a_condition_is_checked_against_the_schema() {
    let cases = [
        ("has(payload.amout)", "g.yaml:5:1: `payload` has no field `amout` (did you mean `amount`"),
        ("payload.?total.orValue(0) > 5", "its fields are `amount`, `discount`"),
        ("'urgnet' in payload", "did you mean `urgent`"),
        ("payload.lines.exists(i, l, l[?'cost'].hasValue())", "`l` has no field `cost`"),
        ("payload.lines.filter(l, l.price > 1)[0].prize > 1", "did you mean `price`"),
        ("has(record.cost)", "no field `cost`"),
        ("has(payload.lines.price)", "is a list, not a map"),
        ("has(payload.extra.county)", "did you mean `country`"),
        ("payload.urgent == 'true'", "cannot be compared"),
        ("payload.method in ['ach', 'Wire']", "did you mean `wire`"),
        ("payload.method.upperAscii().startsWith('w')", "never finds"),
        ("payload.vendor == 'v-7'", "of the pattern"),
        ("decimal(payload.discount) > 1", "at most 1"),
        ("size(payload.lines) > 10", "at most 10"),
        ("has(subjects.vendr)", "did you mean `vendor`"),
        ("subjects.vendor == 'V-7'", "in lower case"),
        ("currency == 'usd'", "in upper case"),
        ("operation == 'delete'", "declares its `operation`"),
        ("payload.discount >= 1 || payload.vendor == 'V-7' || payload.urgent", ""),
        ("has(payload.extra.note) || record.price > before.cost", ""),
        ("payload.amount == null || payload.?method.orValue('none') == 'none'", ""),
        ("payload.lines.exists(l, l.parts.exists(part, part.price > amount))", ""),
        ("type(payload.vendor) == list ? 'V-7' in payload.vendor : payload.urgent", ""),
        ("type(payload.vendor) == number && payload.vendor > 5", "never true"),
        ("has(metadata.amount)", "did you mean `payload.amount`"),
    ];
    check(cases.map(|(condition, expected)| (blocking(condition) + DECLARED, expected)));
}

#[test]
#[rustfmt::skip]
fn a_condition_is_checked_without_declarations() {
    let cases = [
        ("payload.a > 5000 && payload.a < 0", "contradict"),
        ("payload.a == 'x' && (payload.a == 'y' || payload.a == 'z')", "contradict"),
        ("payload.a.endsWith('.exe') && payload.a.endsWith('.bat')", "contradict"),
        ("!has(payload.a) && decimal(payload.a) > 5", "contradict"),
        ("payload.a == null && payload.a.barred", "contradict"),
        ("payload.a != 'x' || payload.a != 'y'", "never false"),
        ("now.getHours('UTC') >= 22 && now.getHours('UTC') < 6", "contradict"),
        ("now.getDayOfWeek() in [6, 7]", "is never 7"),
        ("payload.a > payload.a", "with itself"),
        ("'vendor' in ['V-7']", "never true"),
        ("has(payload.amout) && payload.amount > 5", "nearly the same"),
        ("has(agent.nmae)", "did you mean `name`"),
        ("payload.a <= 0 // odd || payload.a > 5", "is a comment"),
        ("payload.a.lowerAscii().contains('Urgent')", "in lower case"),
        ("payload.a.lowerAscii().matches('^Re:')", "in lower case"),
        (r"payload.a.matches('\bV-7\b')", "backspace"),
        ("payload.a.matches('/^rm/')", "before `^`"),
        ("payload.a.endsWith('*.exe')", "looks like a pattern"),
        ("recipients.exists(r, r.domain == '@rival.example')", "one domain"),
        ("recipients.exists(r, r.address == 'Kim@rival.example')", "in lower case"),
        ("sql.exists(s, s.verb == 'DROP')", "did you mean `drop`"),
        ("sql.exists(s, 'public.pay' in s.tables)", "no schema"),
        ("shell.exists(c, c.program == 'rm -rf')", "one word"),
        ("shell.exists(c, 'force' in c.flags)", "one option"),
        ("payload.a in ['V-7, V-8']", "one value"),
        ("true", ""),
        ("payload.a >= 5 && payload.a <= 5", ""),
        ("payload.a.exists(x, x > 5) && payload.a.exists(x, x < 0)", ""),
        ("!has(payload.a) && payload.?a.b.orValue(1) == 1", ""),
        ("has(payload.line1) || has(payload.line2) || has(payload.cc) || has(payload.bcc)", ""),
        ("(write_time - timestamp(payload.at)).getHours() > 48 // two days", ""),
        ("payload.a.lowerAscii().matches('(?i)Urgent') || payload.a.contains('select *')", ""),
    ];
    check(cases.map(|(condition, expected)| (blocking(condition), expected)));
}

#[test]
fn a_looked_up_deadline_needs_the_time_of_the_write() {
    let lookups = "lookups: {offer: {destination: shop, path: '/offers/{payload.id}'}}\n";
    let cases = [("now", "so `lookup.offer.ends_at` can pass"), ("write_time", "")];
    check(cases.map(|(time, expected)| {
        let rule = format!("block_when: {time} > timestamp(lookup.offer.ends_at)");
        (format!("{lookups}{}", gate("pay", &rule)), expected)
    }));
}

fn conditions() -> impl Strategy<Value = String> {
    let comparison = r"payload\.(a|\?a\.orValue\(1\)|b) ((<|<=|>|>=|==|!=) [12]|in \[1, [23]\])";
    let leaf = prop_oneof![4 => comparison, 1 => r"has\(payload\.a\)|payload\.a == null"];
    leaf.prop_recursive(3, 8, 2, |inner| {
        ("!?", inner.clone(), r"&&|\|\|", inner)
            .prop_map(|(not, left, operator, right)| format!("{not}({left} {operator} {right})"))
    })
}

proptest! {
    #[test]
    fn the_evaluator_agrees_with_what_is_called_a_contradiction(
        when in conditions(),
        rule in conditions(),
    ) {
        let document = format!("{}  when: '{when}'", blocking(&rule));
        if warnings("g.yaml", &document).concat().contains("contradicts the `when`") {
            let engine = engine(&[("g.yaml", &blocking(&format!("({when}) && ({rule})")))]);
            let values = ["0", "1", "1.5", "2", "3", "null"];
            for (a, b) in values.into_iter().flat_map(|a| values.map(|b| (a, b))) {
                for name in ["a", "other"] {
                    let ask = Ask::to("bank.pay").json(&format!(r#"{{"{name}": {a}, "b": {b}}}"#));
                    prop_assert_ne!(ask.judged(&engine).outcome, Outcome::Block);
                }
            }
        }
    }
}
