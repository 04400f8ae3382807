//! Rules and schemas that disagree with the declared meanings.

use super::{check, gate};

const SHOP: &str = "
resources:
  refund:
    schema:
      properties:
        total: {type: integer}
        fee_cents: {type: integer}
        buyer: {type: string}
        plan: {enum: [Free, Pro]}
        to: {type: string}
        cc: {type: string}
        bcc: {type: string}
    amount: {value: payload.total, currency: USD, unit: minor}
    operation: create
    recipients: [payload.to, payload.cc, payload.bcc]
    subjects:
      buyer: &buyer {id: payload.buyer, compare: ignore_case}
      plan: {id: payload.plan, compare: ignore_case}
  login: {subjects: {buyer: *buyer, raw: payload.id}}
";

#[test]
#[rustfmt::skip]
fn conditions_are_checked_against_the_meanings() {
    let cases = [
        ("payload.buyer in ['ann', 'bob']", "use `subjects.buyer`"),
        ("payload.buyer != 'ann' || !(payload.buyer in ['bob', 'ann'])", ""),
        ("payload.buyer.lowerAscii() == 'ann' || payload.buyer == '' || payload.plan == 'Pro'", ""),
        ("subjects.buyer == 'Ann'", "is always in lower case (`ignore_case`) (did you mean `ann`"),
        ("subjects.plan == 'gold'", "one of"),
        ("subjects.plan == 'pro'", ""),
        ("amount < decimal(payload.fee_cents)", "in minor units"),
        ("payload.total > amount", "in minor units"),
        ("payload.total < payload.fee_cents || amount * 100 < payload.fee_cents", ""),
        ("operation == 'delete'", "of its resources is `create`"),
        ("operation in ['create', 'delete']", ""),
        ("currency == 'EUR'", "of its resources is `USD`"),
        ("currency != 'USD'", ""),
        ("currency == 'UDS'", "did you mean `USD`"),
    ];
    check(cases.map(|(test, text)| (gate("refund", &format!("block_when: {test}")) + SHOP, text)));
}

#[test]
#[rustfmt::skip]
fn budgets_are_checked_against_the_meanings_and_thresholds() {
    let cases = [
        ("max: 5, per: payload.buyer", "", "use `subjects.buyer`"),
        ("max: 5, per: subjects.buyer", "", ""),
        ("max: 5, sum: payload.total, currency: USD", "", "in minor units"),
        ("max: payload.fee_cents, sum: amount", "", "in minor units"),
        ("max: 3000, sum: amount", ";; require_approval_when: amount > 20000", "never matters"),
        ("max: 3000, sum: amount", ";; require_approval_when: amount > 3000", ""),
        ("max: 3000, sum: amount", ";; block_when: amount > 20000", ""),
        ("max: 3000, sum: amount, over: block", ";; block_when: amount > 20000", "never matters"),
    ];
    check(cases.map(|(keys, rule, found)| {
        (gate("refund", &format!("budgets: [{{name: b, each: day, {keys}}}]{rule}")) + SHOP, found)
    }));
}

#[test]
fn both_keys_of_an_order_rule_must_compare_alike() {
    let cases = [
        ("subjects.buyer", ""),
        ("payload.buyer", "use `subjects.buyer`"),
        ("subjects.buyer, same_as: payload.id", "the same `compare`"),
        ("subjects.buyer, same_as: subjects.raw", "the same `compare`"),
    ];
    check(cases.map(|(keys, found)| {
        let rule = format!("hold_after: {{resource: login, within: 1d, same: {keys}}}");
        (gate("refund", &rule) + SHOP, found)
    }));
}

#[test]
fn declarations_are_checked_against_their_schemas_and_gates() {
    let policy = gate("refund", "block_when: amount > 5") + SHOP;
    let payout =
        policy.clone() + "  payout: {amount: {value: payload.n, currency: USD, unit: major}}\n";
    check([
        (policy.replace("payload.cc, ", ""), "omits the field `cc`"),
        (policy.replace("total: {type: integer}", "total: {type: number}"), "can have decimals"),
        (payout.replace("payload.n", "payload.netCents"), "write `unit: minor`"),
        (payout.clone() + "gate: {default_policy: {block_if_pii: true}}", "applies to `payout`"),
        (payout.clone() + "gate: {default_policy: {require_approval: always}}", ""),
        (payout, ""),
    ]);
}
