//! What declarations say that fields mean, as rules see it.

use base64::Engine as _;
use serde_json::{Value, json};
use types::Outcome::{Allow, Block, Hold};

use crate::common::{Ask, engine, gate, problems};

fn judged(declaration: &str, rule: &Value, payload: &Value) -> policy::Judgement {
    let gates = json!({ "gates": [{ "name": "g", "resource": "r", "policies": [rule] }] });
    let resources = format!("resources: {{r: {{{declaration}}}}}");
    let engine = engine(&[("g.yaml", &gates.to_string()), ("r.yaml", &resources)]);
    Ask::to("r").json(&payload.to_string()).judged(&engine)
}

#[track_caller]
fn assert_true(declaration: &str, payload: &Value, condition: &str) {
    let judged = judged(declaration, &json!({ "block_when": condition }), payload);
    assert_eq!((judged.outcome, judged.reasons.len()), (Block, 1), "{condition}: {judged:?}");
}

/// No rule reads the meaning, and the intent is held all the same.
#[track_caller]
fn assert_held(declaration: &str, payload: &Value, why: &str) {
    let judged = judged(declaration, &json!({ "block_when": "rollback" }), payload);
    assert_eq!(judged.outcome, Hold, "{payload}");
    let reason = &judged.reasons[0];
    assert!(reason.rule == "meaning" && reason.message.contains(why), "{reason:?}");
}

const MINOR: &str =
    "amount: {value: payload.a, currency: payload.c, unit: minor, decimals: {ISK: 2, BTC: 8}}";

#[test]
fn an_amount_is_in_major_units_of_its_currency() {
    let cases = [
        (json!({ "a": 24999, "c": "usd" }), "amount == 249.99 && currency == 'USD'"),
        (json!({ "a": 24999, "c": "JPY" }), "amount == 24999"),
        (json!({ "a": "24999", "c": "kwd" }), "amount == 24.999"),
        (json!({ "a": 500, "c": "isk" }), "amount == 5"),
        (json!({ "a": -1, "c": "BTC" }), "amount == -0.00000001"),
        (json!({ "a": [10, 20], "c": ["eur", "EUR"] }), "amount == 0.3"),
        (json!({ "a": null }), "amount == null && currency == null"),
    ];
    for (payload, condition) in cases {
        assert_true(MINOR, &payload, condition);
    }
    let major = "amount: {value: payload.a, currency: eur, unit: major}";
    assert_true(major, &json!({ "a": "12.50" }), "amount == 12.5 && currency == 'EUR'");
    assert_held(major, &json!({ "a": "1.000" }), "thousands");
    assert_held(MINOR, &json!({ "a": "1.000", "c": "KWD" }), "thousands");
    assert_true(&major.replace("eur", "KWD"), &json!({ "a": "1.000" }), "amount == 1");
}

#[test]
fn an_unclear_amount_holds_the_intent() {
    let cases = [
        (json!({ "c": "usd" }), "payload.a"),
        (json!({ "a": 1 }), "payload.c"),
        (json!({ "a": 249.99, "c": "usd" }), "not a whole number"),
        (json!({ "a": "1,000", "c": "usd" }), "not a number"),
        (json!({ "a": [1, null], "c": "usd" }), "not a number"),
        (json!({ "a": [900, -899], "c": "usd" }), "negative"),
        (json!({ "a": [1, 1], "c": ["usd", "jpy"] }), "not one currency"),
        (json!({ "a": 1, "c": "D U" }), "ISO 4217"),
    ];
    for (payload, why) in cases {
        assert_held(MINOR, &payload, why);
    }
}

#[test]
fn subjects_and_operations_are_normalised() {
    let cases = [
        ("exact", json!("Ab"), "subjects.s == 'Ab'"),
        ("exact", json!(7.0), "subjects.s == '7'"),
        ("exact", json!(null), "!has(subjects.s)"),
        ("ignore_case", json!(["Ab"]), "subjects.s == ['ab']"),
        ("numeric", json!("007"), "subjects.s == '7'"),
    ];
    let subject = |compare| format!("subjects: {{s: {{id: payload.id, compare: {compare}}}}}");
    for (compare, id, condition) in cases {
        assert_true(&subject(compare), &json!({ "id": id }), condition);
    }
    assert_held(&subject("numeric"), &json!({ "id": "7a" }), "not a number");
    assert_true(
        "operation: merge",
        &json!({}),
        "operation == 'merge' && declared == ['operation']",
    );
    assert_true("operation: payload.op", &json!({ "op": "DELETE" }), "operation == 'delete'");
    assert_held("operation: payload.op", &json!({ "op": "purge" }), "not one of read");
}

#[test]
fn declared_recipients_and_attachments_replace_the_search() {
    let fields = "recipients: [payload.guests, payload.host], attachments: payload.files";
    let invite = |host| {
        let (guests, files) =
            (["A <A@own.example>, b@own.example"], json!(["a.pdf", {}, "", null]));
        json!({ "guests": guests, "host": host, "to": "Berlin", "files": files })
    };
    let both = "size(recipients) == 2 && attachments == ['a.pdf', '', '']";
    assert_true(fields, &invite(None), both);
    assert_held(fields, &invite(Some("nobody")), "not an e-mail address");
    let own = json!({ "allowed_recipients": ["own.example"] });
    assert_eq!(judged(fields, &own, &invite(None)).outcome, Allow);
    assert_eq!(judged(fields, &own, &invite(Some("e@other.example"))).outcome, Block);

    let mail = "To: a@x.example\r\nBcc: b@x.example\r\nBcc: c@x.example\r\n\
                Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nHello\r\n--b\r\n\
                Content-Disposition: inline; filename=pay.txt\r\n\r\nAnn 9\r\n--b--\r\n";
    for raw in [mail.to_owned(), base64::engine::general_purpose::URL_SAFE.encode(mail)] {
        let both = "size(recipients) == 3 && attachments == ['pay.txt']";
        assert_true("mime: payload.raw", &json!({ "raw": raw }), both);
    }
    assert_held("mime: payload.raw", &json!({ "raw": "Hello" }), "not a mail");
}

#[test]
fn nobody_can_approve_while_a_blocking_rule_lacks_its_meaning() {
    for declaration in [MINOR, ""] {
        let judged = judged(declaration, &json!({ "block_when": "amount > 5" }), &json!({}));
        assert_eq!((judged.outcome, judged.unchecked.len()), (Hold, 1), "{declaration}");
    }
}

#[test]
fn the_variables_take_no_name_from_existing_policies() {
    assert_true(MINOR, &json!({ "a": 1, "c": "usd" }), "[7].all(amount, amount == 7)");
    assert!(problems("p.yaml", "block_when: amount > 5")[0].contains("unknown variable `amount`"));
    assert!(gate("require_approval: always").expression_fault("amount > 5").is_some());
    assert_eq!(engine(&[("r.yaml", "resources: {r: {}}")]).expression_fault("amount > 5"), None);
}

#[test]
fn incomplete_declarations_are_refused() {
    let cases = [
        ("amount: {value: payload.a, currency: USD}", "`unit` is missing"),
        ("amount: {value: payload.a, currency: UDS, unit: major}", "ISO 4217"),
        ("amount: {value: amount, currency: USD, unit: major}", "only the variable `payload`"),
        ("operation: delet", "`operation` is read, create"),
    ];
    for (declaration, expected) in cases {
        let found = problems("r.yaml", &format!("resources: {{r: {{{declaration}}}}}")).concat();
        assert!(found.contains(expected), "{found}");
    }
}
