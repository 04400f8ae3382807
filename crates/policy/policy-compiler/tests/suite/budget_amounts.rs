//! What a budget books: quotients, declared amounts, and numbers next to currency fields.

use policy::facts::Finding;

use crate::common::{Ask, engine};

/// The amount and the limit of each charge, and `held` if the budget cannot be checked.
fn booked(declarations: &str, budget: &str, payload: &str) -> String {
    let rule = format!("{{budgets: [{{name: b, within: 1h, {budget}}}]}}");
    let policy = format!("{declarations}\ngates: [{{name: g, resource: r, policies: [{rule}]}}]");
    let finding = Ask::to("r").json(payload).finding(&engine(&[("g.yaml", &policy)]));
    let Finding::Charges(charges, error) = finding else { panic!("{finding:?}") };
    let amounts = charges.iter().map(|one| format!("{} of {}", one.amount, one.max.unwrap()));
    amounts.chain(error.map(|_| "held".into())).collect::<Vec<_>>().join(", ")
}

#[test]
fn a_quotient_is_rounded_against_the_agent() {
    let found = booked("", "sum: payload.n / 0.9, max: 2000 / 3", r#"{"n": 100}"#);
    assert_eq!(found, "111.111111111111111112 of 666.666666666666666666");
}

#[test]
fn an_undeclared_payload_is_held_if_no_currency_field_has_the_budgets() {
    let cases = [
        (r#"{"n": 5, "ccy": "KWD"}"#, "held"),
        (r#"{"n": 5, "currency_rate": 1, "ccyMarkup": "0.5"}"#, "5 of 9"),
        (r#"{"n": 5, "amount_currency": 414}"#, "held"),
        (r#"{"n": 5, "currency_id": 414}"#, "held"),
        (r#"{"n": 5, "quote": {"targetCurrency": "KWD"}}"#, "held"),
        (r#"{"n": 5, "CurrencyRef": {"value": "KWD"}}"#, "held"),
        (r#"{"n": 5, "CurrencyRef": {"value": "USD"}}"#, "5 of 9"),
        (r#"{"n": 5, "sourceCurrency": "usd", "targetCurrency": "KWD"}"#, "5 of 9"),
        (r#"{"n": 5, "sourceCurrency": "usd", "currency": "KWD"}"#, "held"),
        (r#"{"n": 5, "max_concurrency": 4, "convert_currency": false, "ccy": null}"#, "5 of 9"),
        (r#"{"ccy": "KWD", "records": [{"n": 5}, {"n": 1}]}"#, "held"),
        (r#"[{"n": 5, "ccy": "USD"}, {"n": 1, "ccy": "KWD"}]"#, "5 of 9, held"),
    ];
    for (payload, expected) in cases {
        let found = booked("", "sum: record.n, max: 9, currency: USD", payload);
        assert_eq!(found, expected, "{payload}");
    }
}

#[test]
fn a_declared_amount_is_booked_in_major_units_of_its_own_currency() {
    let declared = "resources: {r: {amount: {value: payload.n, currency: payload.c, unit: minor}}}";
    let cases = [
        ("amount", "USD", r#"{"n": 1250, "c": "usd", "shop": {"currency": "EUR"}}"#, "12.5 of 9"),
        ("amount", "JPY", r#"{"n": 1250, "c": "jpy"}"#, "1250 of 9"),
        ("amount", "KWD", r#"{"n": 1250, "c": "kwd"}"#, "1.25 of 9"),
        ("amount", "USD", r#"{"n": 1250, "c": "kwd", "currency": "USD"}"#, "held"),
        ("payload.n", "USD", r#"{"n": 1250, "c": "kwd"}"#, "held"),
        ("payload.f.n", "USD", r#"{"n": 1, "c": "usd", "f": {"n": 1, "currency": "KWD"}}"#, "held"),
    ];
    for (sum, currency, payload, expected) in cases {
        let budget = format!("sum: {sum}, max: 9, currency: {currency}");
        assert_eq!(booked(declared, &budget, payload), expected, "{payload}");
    }
}
