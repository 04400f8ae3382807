//! Conditions, messages and the facts of budgets: what they load as, and what they say.

use policy::Finding;
use policy_compiler::Engine;
use types::Outcome::{Allow, Block, Hold};

use crate::common::{Ask, engine, gate, named, problems, refused, says, verdict, warnings};

const FAILED: &str = "The condition could not be evaluated: ";

fn when(expression: &str) -> Engine {
    gate(&serde_json::json!({ "block_when": { "if": expression, "message": "No." } }).to_string())
}

#[test]
#[rustfmt::skip]
fn a_condition_runs_for_every_record_in_any_shape() {
    says(&when("record.amount > 200"), &[
        (r#"{"amount": 200}"#, Allow, ""),
        (r#"{"amount": 200.000000000000000001}"#, Block, "No."),
        (r#"{"refunds": [{"id": 1, "amount": 5}, {"id": 2, "amount": 6}]}"#, Allow, ""),
        (r#"{"refunds": [{"id": 1, "amount": 5}, {"id": 2, "amount": 201}]}"#, Block, "No."),
        (r#"{"records": [{"id": 1, "set": {"amount": 201}}]}"#, Block, "No."),
        ("{\"id\": 1, \"amount\": 5}\n{\"id\": 2, \"amount\": 201}", Block, "No."),
        // A harmless list does not hide the payload's own amount.
        (r#"{"amount": 900, "refunds": [{"id": 1, "amount": 5}, {"id": 2, "amount": 5}]}"#,
         Block, "No."),
        // One hit suffices, whatever is wrong with other records.
        (r#"[{"id": 1}, {"id": 2, "amount": 201}]"#, Block, "No."),
    ]);
    let engine = when("record.amount > 200");
    for (shape, path) in [
        ("LIST", "$[1]"),
        (r#"{"records": LIST}"#, "$.records[1]"),
        (r#"{"data": {"records": LIST}}"#, "$.data.records[1]"),
    ] {
        let payload = shape.replace("LIST", r#"[{"amount":1},{"amount":201}]"#);
        let reasons = Ask::to("r").json(&payload).judged(&engine).reasons;
        assert_eq!((&*reasons[0].hits[0].path, reasons[0].hits_total), (path, 1));
    }
}

#[test]
#[rustfmt::skip]
fn an_error_holds_even_in_a_rule_that_blocks_and_says_what_is_wrong() {
    let engine = when("record.amount > 200");
    let cases = [
        (r#"{"total": 5}"#, "`record.amount` is missing"),
        (r#"[{"amount": 5}, {"total": 5}]"#, "`record.amount` is missing (at $[1])"),
        (r#"{"amount": "500"}"#, "`record.amount` is a string"),
        (r#"{"amount": null}"#, "`record.amount` is null"),
        ("refund it", "the payload is not JSON, so there is no `record`"),
        (r#"{"amount": 5, "sql": "DELETE FROM t WHERE total > 0"}"#, "the records are unknown"),
    ];
    for (payload, why) in cases {
        let judgement = Ask::to("r").text(payload).judged(&engine);
        let (outcome, message) = verdict(&judgement);
        assert!(outcome == Hold && message.starts_with(&format!("{FAILED}{why}")), "{message}");
    }
}

#[test]
#[rustfmt::skip]
fn a_field_is_not_passed_over_because_it_stands_elsewhere() {
    let engine = when("has(record.mg) && record.mg > 100 || record.?urgent.orValue(false)");
    let cases = [
        (r#"{"id": 1, "note": "none"}"#, Allow, ""),
        (r#"{"id": 1, "set": {"note": 1}, "before": {"mg": 500}}"#, Allow, ""),
        (r#"{"mg": 500, "items": [{"mg": 1}, {"mg": 1}]}"#, Block, "No."),
        (r#"{"id": 1, "fields": {"mg": 500}}"#, Hold, "has a `mg` further down"),
        (r#"{"id": 1, "mg": 1, "dose": {"mg": 500}}"#, Hold, "hides a larger `mg`"),
        (r#"{"id": 1, "mg": 50, "dose": {"mg": 5}}"#, Allow, ""),
        (r#"{"id": 1, "mg": 500, "set": {"mg": 1}}"#, Hold, "differs from `record.set.mg`"),
        (r#"{"mg": 5, "patient_ids": [1, 2]}"#, Hold, "the call's own fields are in `payload`"),
    ];
    for (payload, outcome, message) in cases {
        let judgement = Ask::to("r").json(payload).judged(&engine);
        let found = verdict(&judgement);
        assert!(found.0 == outcome && found.1.contains(message), "{payload}: {found:?}");
    }
    says(&when("record.mg > 100 || record.dose.mg > 100"), &[
        (r#"{"id": 1, "mg": 1, "dose": {"mg": 50}}"#, Allow, ""),
        (r#"{"id": 1, "mg": 1, "dose": {"mg": 500}}"#, Block, "No."),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_deleted_record_sets_no_field() {
    let (sets_price, deleted) = ("has(record.set.price)", r#"{"id": 1, "op": "delete"}"#);
    let cases = [
        (sets_price,             deleted,                                              Allow),
        (sets_price,             r#"{"id": 1, "op": "delete", "set": {"price": 1}}"#,  Block),
        (sets_price,             r#"{"id": 1, "op": "delete", "Set": {"price": 1}}"#,  Hold),
        (sets_price,             r#"{"id": 1, "price": 1}"#,                           Hold),
        ("record.set.price > 0", deleted,                                              Hold),
        ("!has(record.set)",     deleted,                                              Block),
    ];
    for (condition, record, outcome) in cases {
        let payload = format!(r#"{{"records": [{record}]}}"#);
        let judgement = Ask::to("r").json(&payload).judged(&when(condition));
        assert_eq!(verdict(&judgement).0, outcome, "{condition} on {record}");
    }
}

#[test]
fn a_field_further_down_is_noticed_however_the_condition_selects_it() {
    let cases = [
        ("record[?'mg'].orValue(0) > 100", Hold),
        ("cel.bind(dose, record, has(dose.mg) && dose.mg > 100)", Hold),
        ("record\n  .?mg.orValue(0) > 100", Hold),
        ("string(record.id) == 'record.mg'", Allow),
    ];
    for (condition, outcome) in cases {
        let ask = Ask::to("r").json(r#"{"id": 1, "fields": {"mg": 500}}"#);
        assert_eq!(verdict(&ask.judged(&when(condition))).0, outcome, "{condition}");
    }
}

#[test]
fn every_variable_has_its_value() {
    let true_ones = [
        "payload.command == 'DELETE FROM t WHERE id IN (1, 2)'",
        "payload.note == '{\"a\": 1}'",
        "count >= 1",
        "metadata.session == 's1'",
        "context.reason == 'asked' && !has(context.ticket)",
        "agent.name == 'support-bot' && agent.owner == 'support' && agent.id.startsWith('agt_')",
        "recipients.map(r, r.domain) == ['shop.example']",
        "now == timestamp('2027-01-15T08:00:00Z') && now + duration('1h') > now",
    ];
    for expression in true_ones {
        let payload = serde_json::json!({
            "command": "DELETE FROM t WHERE id IN (1, 2)", "note": "{\"a\": 1}",
            "to": "Ann <ann@Shop.example>",
        });
        let mut ask = Ask::to("r").json(&payload.to_string()).metadata(r#"{"session": "s1"}"#);
        ask.context = Some(serde_json::json!({ "reason": "asked" }));
        assert_eq!(verdict(&ask.judged(&when(expression))), (Block, "No."), "{expression}");
    }
    let engine = when("record.price < before.price / 2");
    let ask = Ask::to("r").json(r#"{"records":[{"id":1,"set":{"price":4},"before":{"price":9}}]}"#);
    assert_eq!((ask.judged(&engine).outcome, ask.facts(&engine).wants_rows), (Block, true));
    let hit = ask.judged(&engine).reasons.remove(0).hits.remove(0);
    assert!(!hit.excerpt.contains('9'), "the agent sees a value of the target: {hit:?}");
}

#[test]
fn linear_work_always_finishes_and_quadratic_work_holds() {
    let records: Vec<_> = (0..20_000).map(|id| serde_json::json!({ "id": id, "n": 1 })).collect();
    let ask = Ask::to("r").json(&serde_json::json!({ "records": records }).to_string());
    assert_eq!(ask.judged(&when("record.n * 2 > 5 || record.id in [-1, -2, -3]")).outcome, Allow);
    let ask = Ask::to("r").json(&serde_json::json!({ "records": records[..1_000] }).to_string());
    let judgement = ask.judged(&when("payload.records.exists(r, r.id + record.id < 0)"));
    let (outcome, message) = verdict(&judgement);
    assert!(outcome == Hold && message.contains("steps"), "{message}");
}

#[test]
#[rustfmt::skip]
fn a_gate_with_when_applies_is_silent_or_holds() {
    let engine = engine(&[("g.yaml", "gates:
  - name: large
    resource: r
    when: { if: record.amount > 100, message: Large payments need two people. }
    policies: [{ require_approval: always }, { require_approvals: 2 }, { block_if_terms: [crypto] }]
")]);
    let cases = [
        (r#"{"amount": 100, "note": "crypto"}"#, Allow, 1, ""),
        (r#"{"amount": 101}"#, Hold, 2, "Large payments need two people. ("),
        (r#"{"amount": 101, "note": "crypto"}"#, Block, 2, "Large payments need two people. ("),
        (r#"{"note": "crypto"}"#, Hold, 2, FAILED),
    ];
    for (payload, outcome, approvals, message) in cases {
        let judgement = Ask::to("r").json(payload).judged(&engine);
        let found = (judgement.outcome, judgement.approvals.count);
        assert_eq!(found, (outcome, approvals), "{payload}");
        assert!(verdict(&judgement).1.starts_with(message), "{judgement:?}");
    }
}

#[test]
fn any_rule_can_have_a_message() {
    let expected = "Split it. (Record count 3 exceeds auto-approve threshold (2))";
    let forms = [
        "{require_approval_over: 2, message: Split it.}",
        "{require_approval_over: {over: 2, message: Split it.}}",
    ];
    for rule in forms {
        let judgement = Ask::to("r").text("x").claim(3).judged(&gate(rule));
        assert_eq!(verdict(&judgement), (Hold, expected), "{rule}");
    }
    let engine = named("auto_approve_under: 5\nrequire_approval_when: count > 2");
    let judgement = Ask::under(&engine).text("x").claim(3).judged(&engine);
    assert_eq!(verdict(&judgement), (Hold, "The condition `count > 2` is true"));
}

#[test]
#[rustfmt::skip]
fn lint_names_the_line_and_column_inside_an_expression() {
    let cases = [
        ("block_when: count > 1 && paylod.x\n", "1:26:", "paylod"),
        ("block_when: \"count > 1 && paylod.x\"\n", "1:27:", "paylod"),
        ("block_when: 'payload.a == ''x'' && paylod.x'\n", "1:36:", "paylod"),
        ("block_when: >-\n  count > 1 &&\n    payload.a.endWith('x')\n", "3:15:", "endWith"),
        ("block_when:\n  if: |\n    count > 1\n    || lists.own\n", "4:8:", "under `lists`"),
        ("block_when: !has(payload.a)\n", "1:", "put the expression in double quotes"),
        ("block_when: ! has(payload.a)\n", "1:", "put the expression in double quotes"),
        ("block_when: !(1 in [1])\n", "1:", "put the expression in double quotes"),
        ("block_when: item > 1\n", "1:13:", "item"),
    ];
    for (text, place, word) in cases {
        let found = problems("p.yaml", text);
        let is_it = found.len() == 1 && found[0].starts_with(&format!("p.yaml:{place}"));
        assert!(is_it && found[0].contains(word), "{text}: {found:?}");
    }
}

#[test]
#[rustfmt::skip]
fn budgets_and_order_rules_are_complete_or_refused() {
    refused(&[
        ("budgets: [{name: a, max: 5}]",
         "1:11: a budget needs either `within`, such as `24h`, or `each`, such as `day`"),
        ("budgets: [{name: a, max: -5, within: 1h}]",
         "1:26: expected a number from 0 up to 1000000000000000"),
        ("budgets: [{name: a, max: 5, within: 367d}]",
         "1:37: `within` is a duration in whole seconds, such as `30m`, `24h` or `7d`, at most \
          366d"),
        ("budgets: [{name: a, max: 5, each: day, timezone: Europe/Berln}]",
         "1:50: no such time zone: `Europe/Berln`; write a name such as `Europe/Berlin` (did you \
          mean `Europe/Berlin`?)"),
        ("budgets: [{name: a, max: 5, within: 1h, per: [agent]}]",
         "1:46: `agent` is not a single value; write `agent.id`"),
        ("budgets:\n- {name: a, max: 5, within: 1h}\n- {name: a, max: 9, within: 1d}",
         "3:1: there is already a budget `a` here"),
        ("hold_after: {resource: r, same: [payload.a, payload.b], same_as: payload.a, within: 1h}",
         "1:66: `same_as` needs as many expressions as `same`"),
        ("require_approval: always\nblock_if_terms: [a]\nmessage: Which?",
         "3:1: a `message` belongs to one rule: write it inside the rule, or next to it in a list \
          entry of their own"),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_budget_charges_each_key_with_what_is_known() {
    const TWO: &str = r#"{"fee": 3, "refunds": [{"id": 1, "customer": 7, "amount": 0.1},
        {"id": 2, "customer": "7.0", "amount": "0.2"}, {"id": 3, "customer": 8, "amount": 5}]}"#;
    let cases = [
        ("sum: record.amount, per: record.customer", TWO, "7=0.3 8=5", None),
        ("per: record.customer", TWO, "7=2 8=1", None),
        ("sum: payload.fee, per: record.customer", TWO, "7=3 8=3", None),
        ("sum: record.amount, per: record.to", r#"{"to": 1, "records": [{"to": 1, "amount": 5}]}"#,
         "1=5", None),
        ("sum: record.amount, per: record.to",
         r#"{"amount": 500, "records": [{"to": 1, "amount": 5}]}"#, "1=5",
         Some("`record.to` is missing (in the payload itself, around its records)")),
        ("sum: count", TWO, "=3", None),
        ("per: agent.name", TWO, "support-bot=1", None),
        ("sum: record.amount", r#"[{"amount": 5}, {"amount": -5}]"#, "=5",
         Some("`record.amount` is negative (at $[1])")),
        ("sum: record.amount, currency: USD", r#"{"amount": 5, "currency": "usd"}"#, "=5", None),
        ("sum: record.amount, currency: USD", r#"{"amount": 5, "currency": "EUR"}"#, "",
         Some("the payload names another currency than USD")),
        ("per: record.customer", r#"{"customer": " "}"#, "",
         Some("`record.customer` is null or blank")),
        ("per: payload.customer", r#"{"customer": [7]}"#, "",
         Some("`payload.customer` is a list or a map, not a single value")),
    ];
    for (keys, payload, expected, why) in cases {
        let engine = gate(&format!("{{budgets: [{{name: b, max: 9, within: 1h, {keys}}}]}}"));
        let ask = Ask::to("r").json(payload);
        let Finding::Charges(charges, error) = ask.finding(&engine) else { panic!("{keys}") };
        let mut found: Vec<_> = charges.iter().map(|c| format!("{}={}", c.key, c.amount)).collect();
        found.sort();
        let why = why.map(|why| format!("The budget `b` could not be checked: {why}"));
        assert_eq!(ask.judged(&engine).outcome, if why.is_some() { Hold } else { Allow });
        assert_eq!((found.join(" "), error), (expected.to_owned(), why), "{keys}");
    }
}

#[test]
fn the_digest_of_the_rules_follows_the_lists_that_they_name() {
    let digest = |lists: &str| {
        let gates = "gates: [{name: g, resource: r, policies: [{block_when: 1 in lists.used}]}]";
        Ask::to("r").facts(&engine(&[("g.yaml", gates), ("lists.yaml", lists)])).rules_digest
    };
    let first = digest("lists: {used: [1], other: [1]}");
    assert_eq!(first, digest("lists: {other: [2], used: [1]}"));
    assert_ne!(first, digest("lists: {used: [2], other: [1]}"));
}

#[test]
fn a_field_that_no_agent_has_is_pointed_out() {
    let warned = |expression: &str| warnings("p.yaml", &format!("block_when: {expression}"));
    let expected = "p.yaml:1:1: `agent` has no field `nmae` (did you mean `name`?)";
    assert_eq!(warned("has(agent.nmae)"), [expected]);
    assert_eq!(warned("agent.name == payload.agent.x || agent.metadata.x == 1"), [""; 0]);
}

#[test]
fn a_blocking_deadline_on_now_gets_a_warning() {
    let lint = |rule: &str| {
        let text = format!("gates: [{{name: a, resource: r, policies: [{rule}]}}]");
        warnings("g.yaml", &text)
    };
    let found = lint("block_when: now > timestamp(payload.until)");
    assert!(found.len() == 1 && found[0].contains("use `write_time`"), "{found:?}");
    for rule in [
        "block_when: write_time > timestamp(payload.until)",
        "require_approval_when: now > timestamp(payload.until)",
    ] {
        assert_eq!(lint(rule), [""; 0], "{rule}");
    }
}

#[test]
fn lists_in_the_hints_of_a_rollback_are_not_its_records() {
    let payload = r#"{"records": [{"id": 1, "set": {"amount": 9}, "before": {"amount": 1,
        "qgate.hints": {"generated": ["a", "b"], "via": {"tags": ["c", "d"]}}}}]}"#;
    let (engine, mut ask) = (when("record.amount > 5"), Ask::to("r").json(payload));
    assert_eq!(ask.facts(&engine).record_count, Some(2), "an agent cannot hide records there");
    ask.proposal.undoes = Some(types::IntentId(1));
    assert_eq!((ask.facts(&engine).record_count, ask.judged(&engine).outcome), (Some(1), Block));
}
