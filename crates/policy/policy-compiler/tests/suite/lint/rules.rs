//! Paths, resources, lists and look-ups, and rules that cannot matter.

use super::{DECLARED, check, gate};

const HOLD: &str = "require_approval: always";

#[test]
#[rustfmt::skip]
fn every_key_that_names_a_field_is_checked() {
    let cases = [
        ("field_checks: [{path: total, max: 5}]", "no field `total`"),
        ("field_checks: [{path: lines.price, max: 5}]", ""),
        ("require_approval: always\n  key_fields: [lines.price]", "items of a list"),
        ("field_checks: [{path: 'lines[*].prise', max: 5}]", "mean `price`"),
        ("field_checks: [{path: 'lines[*].price', max: 5}, {path: Price, min: 0}]", ""),
        ("field_checks: [{path: discount, max: 20}]", "check its unit"),
        ("require_approval_over: 5000", "counts records"),
        ("require_approval_over: 5", ""),
        ("allowed_types: [csv]", "ignores JSON"),
        ("idempotency_key: {key: vendr, window_seconds: 5}", "mean `vendor`"),
        ("idempotency_key: {key: conversation, window_seconds: 5}", ""),
        ("require_approval_over: {over: 5, count: line}", "mean `lines`"),
        ("require_approval_if_clears: {fields: [supplier]}", "no field `supplier`"),
        ("require_approval_if_changes_over: {percent: 5, fields: [cost]}", "no field `cost`"),
        ("require_approval_if_template_error: {fields: [memo]}", "no field `memo`"),
        ("budgets: [{name: b, max: 5, per: [payload.payee], within: 1h}]", "no field `payee`"),
        ("budgets: [{name: b, max: 5000, within: 1h}]", "counts intents"),
        ("hold_after: {resource: bank.details, same: payload.vendor, within: 1h}", "`vendor_id`"),
        ("require_approval: always\n  title: '{{vendr}}'", "mean `vendor`"),
        ("require_approval: always\n  key_fields: [lines.0.price, price]", "`price` selects"),
        ("block_when: has(record.amount)\n  records: lines", "no field `amount`"),
        ("block_when: has(record.price)\n  records: lines", ""),
    ];
    check(cases.map(|(rule, expected)| (gate("bank.pay", rule) + DECLARED, expected)));
}

#[test]
#[rustfmt::skip]
fn a_rule_that_cannot_matter_is_reported() {
    let cases = [
        ("require_approvals: 2", "no rule holds"),
        ("require_approvals: 2 ;; require_approval_over: 5", ""),
        ("require_approvals: 2 # lint: ignore", ""),
        ("block_if_pii: true\n  # lint: ignore\n  - require_approvals: 2", ""),
        ("field_checks: [{path: payload.amount, max: 5}]", "mean `amount`"),
        ("field_checks: [{path: amount}]", "nothing is checked"),
        ("field_checks: [{path: id, pattern: '[0-9]*'}]", "every string"),
        ("field_checks: [{path: id, pattern: '^[0-9]*$'}]", ""),
        ("require_approval_if_clears: {fields: [contact.phone]}", ""),
        ("require_approval_if_clears: {except: [contact.phone]}", "mean `phone`"),
        ("block_if_terms: ['secret, internal']", "one entry"),
        ("block_if_terms: [lists.words]", "plain text"),
        ("block_when: count > 5 ;; require_approval_when: count > 50", "never matters"),
        ("block_when: count > 50 ;; require_approval_when: count > 5", ""),
        ("block_when: count > 50\n  when: count < 5", "contradicts the `when`"),
        ("require_approval_over: 500\n  one_record: true", "counts records"),
        ("budgets: [{name: b, sum: payload.a, per: payload.a, max: 5, each: day}]", "empty budget"),
        ("budgets: [{name: b, distinct: 1, max: 5, each: day}]", "never fills"),
        ("require_approval_if_template_error: {patterns: ['<.*>']}", "plain text"),
        ("block_when: payload.a ;; environments: {x: {block_when: payload.b}}", "replaces every"),
        ("block_when: payload.a > 1 ;; environments: {x: {block_when: payload.a > 2}}", ""),
        ("block_when: payload.a ;; environments: {x: {block_when: false}}", ""),
        ("hold_after: {resource: bank.detials, within: 7d}", "earlier resource"),
    ];
    check(cases.map(|(rule, expected)| (gate("bank.pay", rule), expected)));
}

#[test]
fn resources_are_compared_with_the_rest_of_the_set() {
    check([
        (gate("bank.pay, bank.wire", HOLD), "one resource"),
        (gate("bank.payment", HOLD) + DECLARED, "mean `bank.pay`"),
        (gate("bnak.*", HOLD) + DECLARED, "no declared resource"),
        (gate("mail.send", HOLD) + DECLARED, ""),
        (gate("mail.send", HOLD) + DECLARED + "resources_complete: true", "no declared resource"),
        (gate("[crm.contact, crm.contacts, db.get, db.set]", HOLD), ""),
        (gate("bank.*", "block_when: has(payload.vendor_id)") + DECLARED, ""),
        (gate("bank.*", "block_when: has(payload.iban)") + DECLARED, "no field `iban`"),
        (gate("'*'", "block_when: has(payload.iban)") + DECLARED, ""),
        (gate("'*'", HOLD) + "gate: {default_policy: {block_if_pii: true}}", "never applies"),
    ]);
}

#[test]
fn entries_of_lists_must_be_able_to_match() {
    let (vendor, domain) = ("payload.v in lists.l", "recipients.exists(r, r.domain in lists.l)");
    let either = "recipients.exists(r, r.domain in lists.l || r.address in lists.l)";
    let cases = [
        ("[V-6, V-7\u{a0}]", vendor, "no-break space"),
        ("[\u{200b}V-7]", vendor, "zero width space"),
        ("\n  - V-6\n    - V-7", vendor, "one entry"),
        ("[\n    V-6\n    V-7\n   ]", vendor, "one entry"),
        ("[V-6 V-70, V-8]", vendor, "one entry"),
        ("[a.example b.example]", vendor, "one entry"),
        ("['V-6 V-7', SW1A 1AA, 4111 1111, J.P. Morgan]", vendor, ""),
        ("[Acme Ltd, 'Globex, Inc.', O’Neil]", vendor, ""),
        ("[a.example, Rival.example]", domain, "in lower case"),
        ("[a.example, kim@b.example]", either, ""),
        ("[V-7]", "count > 5", "no rule uses `lists.l`"),
    ];
    check(cases.map(|(items, condition, expected)| {
        (gate("r", &format!("block_when: {condition}")) + "lists:\n  l: " + items, expected)
    }));
}

#[test]
#[rustfmt::skip]
fn look_ups_are_checked_with_the_resources_that_use_them() {
    let cases = [
        ("path: '/v/${payload.vendor}'", "lookup.l != null", "`$` is sent"),
        ("path: '/v?$filter={payload.vendor}'", "lookup.l != null", ""),
        ("id: payload.vendr", "lookup.l != null", "mean `vendor`"),
        ("id: item.sku, for_each: payload.lines", "size(lookup.l) > 0", "no field `sku`"),
        ("query: select 1, rows: all", "lookup.l == null", "never true"),
        ("id: '1', schema: {properties: {barred: {}}}", "has(lookup.l.bared)", "mean `barred`"),
        ("id: '1', pin: [ibna], schema: {properties: {iban: {}}}", "lookup.l == null", "`iban`"),
    ];
    check(cases.map(|(lookup, condition, expected)| {
        let gate = gate("bank.pay", &format!("block_when: {condition}"));
        (format!("{gate}{DECLARED}lookups: {{l: {{destination: d, {lookup}}}}}"), expected)
    }));
}

#[test]
fn a_budget_that_mixes_currencies_is_reported() {
    let declared = "
resources:
  pay:
    schema: {properties: {n: {type: integer}, c: {type: string}}}
    amount: {value: payload.n, currency: payload.c, unit: minor}
";
    let cases = [("", "all currencies"), (", currency: USD", ""), (", per: [currency]", "")];
    check(cases.map(|(keys, expected)| {
        let budget = format!("budgets: [{{name: b, sum: amount, max: 5, within: 1h{keys}}}]");
        (gate("pay", &(budget + "\n  title: '{{amount}} {{currency}}'")) + declared, expected)
    }));
}
