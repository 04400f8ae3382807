//! Titles and key fields that follow from declared meanings.

use super::*;

const POLICY: &str = "
resources:
  'pay.*':
    amount: {value: payload.amount, currency: payload.currency, unit: minor}
    subjects: {customer: 'payload.?customer.orValue(null)'}
  meter: {amount: {value: payload.cost, currency: USD, unit: major}}
  crm.batch: {operation: delete, subjects: {contact: payload.numbers}}
  db: {operation: update, dialect: bigquery}
  mail: {recipients: payload.people, attachments: payload.files}
gates:
  - name: credit
    resource: pay.credit
    title: Credit {{amount}} {{currency}}
    policies: [{require_approval: always}]
";

#[test]
#[rustfmt::skip]
fn titles_use_declared_meanings() {
    let set = compiled(&[("g.yaml", POLICY)]).set;
    let paid = |currency: &str| json!({"amount": 24990, "currency": currency});
    let cases = [
        ("pay.refund", json!({"amount": 24999, "currency": "usd", "customer": "4711"}),
         "Refund 249.99 USD for customer 4711"),
        ("pay.refund", paid("jpy"), "Refund 24990 JPY"),
        ("pay.refund", paid("kwd"), "Refund 24.990 KWD"),
        ("pay.refund", paid("zzz"), "Call pay.refund with amount 24990 and currency zzz"),
        ("pay.credit", paid("eur"), "Credit 249.90 EUR"),
        ("meter", json!({"cost": 0.004, "command": "ls"}), "Call meter with 0.004 USD"),
        ("crm.batch", json!({"numbers": [1, 2]}), "Delete data with crm.batch for 2 contact ids"),
        ("db", json!({"sql": "DELETE FROM t"}), "Delete rows from t without a WHERE clause"),
        ("db", json!({"sql": "SELECT SAFE_DIVIDE(a, b) FROM t"}), "Read from t"),
        ("mail", json!({"people": ["Al <a@x.example>"], "files": ["a.pdf"]}),
         "Send a message with 1 attachment to a@x.example"),
    ];
    for (resource, payload, title) in cases {
        let found = described_in(&set, resource, &payload, Audience::List);
        assert_eq!(found.title, title);
        assert_eq!(found.is_destructive, title.starts_with("Delete"), "{title}");
    }
}

#[test]
fn a_notification_has_the_declared_amount_and_the_values_as_sent() {
    let set = compiled(&[("g.yaml", POLICY)]).set;
    let payload = json!({ "amount": 500, "currency": "usd" });
    let found = described_in(&set, "pay.refund", &payload, Audience::Message);
    assert_eq!(fields(&found), ["(declared amount)=5.00 USD", "amount=500", "currency=usd"]);
    assert_eq!((found.more_fields, found.is_complete), (Some(0), true));
}
