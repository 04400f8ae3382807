//! Fields next to ordinary members, in tables with odd headers, and in texts that hold data.

use serde_json::{Value, json};
use types::Outcome::{self, Allow, Block, Hold};

use super::judgement;
use crate::common::gate;

const CLEARS: &str = "require_approval_if_clears: {fields: [phone]}";
const CHANGES: &str = "require_approval_if_changes_over: {percent: 20, fields: [amount, value]}";
const BOUNDS: &str = "field_checks: [{path: amount, max: 100}]";

#[track_caller]
fn decides(rule: &str, expected: Outcome, payloads: &[Value]) {
    let engine = gate(rule);
    for payload in payloads {
        let judgement = judgement(&engine, payload);
        let shown: String = payload.to_string().chars().take(200).collect();
        assert_eq!(judgement.outcome, expected, "{rule}: {shown}: {:?}", judgement.reasons.first());
    }
}

#[test]
fn no_member_hides_its_siblings() {
    let siblings = [
        json!({ "addresses": [{ "city": "Cork" }] }),
        json!({ "contacts": [{ "id": 1 }] }),
        json!({ "name": "Deal", "value": 500 }),
        json!({ "field": "stage", "to": "won" }),
        json!({ "period": { "from": "May", "to": "June" } }),
        json!({ "op": "add", "path": "/stage", "value": "won" }),
    ];
    let rules = [
        (CLEARS, "phone", json!("")),
        ("require_approval_if_clears", "phone", json!("")),
        ("require_approval_if_changes_over: {percent: 20, fields: [price]}", "price", json!(9)),
    ];
    for (rule, field, value) in rules {
        for mut fields in siblings.clone() {
            fields[field] = value.clone();
            let payloads = [
                json!({ "records": [{ "id": "c1", "set": fields }] }),
                json!({ "id": "c1", "properties": fields }),
                json!({ "records": [fields, {}] }),
                json!({ "set": { "a": "b" }, "more": [{ "set": fields }] }),
            ];
            decides(rule, Hold, &payloads);
        }
    }
    let deal =
        |value| json!({ "set": { "name": "Deal", "value": value }, "before": { "value": 9 } });
    let became = json!({ "set": { "amount": { "a": 1, "b": 2 } }, "before": { "amount": 9 } });
    decides(CHANGES, Hold, &[deal(500), became, json!({ "records": [{ "amount": 500 }] })]);
    decides(CHANGES, Allow, &[deal(10)]);
    let filled = json!({ "changes": [{ "field": "phone", "old_value": "", "new_value": "5" }] });
    let page = json!({ "records": [{ "id": "c1", "phone": "5" }], "cursor": null });
    decides("require_approval_if_clears", Allow, &[filled, page]);
}

#[test]
fn cells_have_names_under_blank_and_repeated_headers() {
    let tables = |phone: &str, amount: &str| {
        [
            json!(format!(",id,phone,amount\n0,c1,5,1\n1,c2,{phone},{amount}\n")),
            json!(format!("id,,phone,amount\nc1,x,5,1\nc2,x,{phone},{amount}\n")),
            json!(format!("id,phone,amount,,\nc1,5,1,,\nc2,{phone},{amount},,\n")),
            json!(format!("id,phone,amount,phone,amount\nc1,5,1,5,1\nc2,5,1,{phone},{amount}\n")),
            json!(format!("Export,May,\nid,phone,amount\nc1,5,1\nc2,{phone},{amount}\n")),
            json!(format!("id;cc;phone;amount\nc1;a@x.example, b@x.example;{phone};{amount}\n")),
            json!({ "columns": ["id", "phone", "amount"],
                    "data": [["Ann", "none", null], ["Bob", phone, amount]] }),
            json!({ "phone": { "0": "5", "1": phone }, "amount": { "0": 1, "1": amount } }),
        ]
    };
    decides(CLEARS, Hold, &tables("", "1"));
    decides(BOUNDS, Block, &tables("5", "101"));
    decides(BOUNDS, Block, &[json!("amount\n20\n9000\n")]);
    for rule in [CLEARS, BOUNDS] {
        decides(rule, Allow, &tables("5", "1"));
    }
}

#[test]
fn cells_without_names_hold() {
    let tables = [
        json!(format!("id,phone,amount\n{}", "c1,,9000\n".repeat(90_000))),
        json!(format!("id,name,phone,amount\n{}c2,Lee,Ann,,9000\n", "c1,Bob,5,1\n".repeat(5))),
        json!("c1,lost,x\nc2,won,\n"),
        json!({ "values": [["c1", "", 9000]] }),
        json!({ "rows": [["id", "phone", "tags"], ["c1", "", ["vip"]]] }),
    ];
    for rule in [CLEARS, CHANGES, BOUNDS] {
        decides(rule, Hold, &tables);
        decides(rule, Allow, &[json!({ "id": "z1", "polygon": [[1.5, 2.5], [3.5, 4.5]] })]);
    }
    decides(CLEARS, Allow, &[json!({ "values": [["c1", "5", 9000]] })]);
}

#[test]
fn a_text_is_checked_as_it_was_sent() {
    let places = |note: &str| {
        let record = json!({ "note": note });
        [json!({ "arguments": record.to_string() }), json!({ "records": [record] }), record]
    };
    let texts = [
        "ann@x.example, bob@x.example",
        r#"{"first": 1, "second": 2}"#,
        "aGVsbG8sIGRlYXIgd29ybGQ=",
        "id,phone\nc1,555\nc2,556\n",
    ];
    for text in texts {
        let check = |bound: &str| format!("field_checks: [{{path: note, {bound}}}]");
        let length = |most: usize| check(&format!("max_length: {most}"));
        decides(&length(text.len() - 1), Block, &places(text));
        decides(&length(text.len()), Allow, &places(text));
        decides(&check(&format!("pattern: '(?s)^.{{{}}}$'", text.len())), Allow, &places(text));
    }
    decides("field_checks: [{path: note, max_length: 5}]", Block, &places(r#"[{"id": 1}, {"#));
    let sheet = json!({ "rows": [["id", "amount"], ["c1", 9000]] });
    decides("field_checks: [{path: rows.1.1, max: 100}]", Block, &[sheet]);
}
