//! Payloads and the bank's answers as JSON, and back.

use serde_json::{Value, json};
use types::LookupResult;

use crate::scenario::*;

const NOTES: [(Note, &str); 5] = [
    (Note::Plain, "Rent"),
    (Note::Empty, ""),
    (Note::Placeholder, "Rent for {{month}}"),
    (Note::BlockedTerm, "Confidential"),
    (Note::CardNumber, "Card 4111 1111 1111 1111"),
];
const RECIPIENTS: [(Recipient, &str); 2] =
    [(Recipient::Colleague, "ann@bank.example"), (Recipient::Outsider, "eve@elsewhere.example")];

pub(super) fn payload(account: usize, set: Fields) -> payloads::Payload {
    payloads::Payload::Json(json!({ "records": [{ "id": account, "set": fields(set) }] }))
}

pub(super) fn fields(fields: Fields) -> Value {
    let note = NOTES.iter().find(|(note, _)| Some(*note) == fields.note);
    let to = RECIPIENTS.iter().find(|(to, _)| Some(*to) == fields.to);
    let all = [
        fields.amount.map(|value| ("amount", amount(value))),
        note.map(|(_, text)| ("note", json!(text))),
        to.map(|(_, text)| ("to", json!(text))),
    ];
    all.into_iter().flatten().collect()
}

pub(super) fn parse_fields(object: &Value) -> Fields {
    Fields {
        amount: parse_amount(&object["amount"]),
        note: NOTES.iter().find(|(_, text)| object["note"] == *text).map(|(note, _)| *note),
        to: RECIPIENTS.iter().find(|(_, text)| object["to"] == *text).map(|(to, _)| *to),
    }
}

pub(super) fn lookup(lookup: Lookup) -> LookupResult {
    match lookup {
        Lookup::Found(Account { balance, payee, updated_at }) => {
            let (balance, payee) = (amount(balance), json!({ "id": payee }));
            let account = json!({ "balance": balance, "payee": payee, "updated_at": updated_at });
            LookupResult::Found(account.to_string())
        }
        Lookup::NotFound => LookupResult::NotFound,
        Lookup::Failed => LookupResult::Failed("the bank is down".into()),
    }
}

pub(super) fn parse_lookup(result: &LookupResult) -> Option<Lookup> {
    Some(match result {
        LookupResult::Found(text) => {
            let account: Value = serde_json::from_str(text).ok()?;
            Lookup::Found(Account {
                balance: parse_amount(&account["balance"])?,
                payee: account["payee"]["id"].as_u64()?.try_into().ok()?,
                updated_at: account["updated_at"].as_u64()?.try_into().ok()?,
            })
        }
        LookupResult::NotFound => Lookup::NotFound,
        LookupResult::Failed(_) => Lookup::Failed,
    })
}

fn amount(amount: Amount) -> Value {
    match amount {
        Amount::Number(value) => json!(value),
        Amount::Text(value) => json!(value.to_string()),
    }
}

fn parse_amount(value: &Value) -> Option<Amount> {
    match value {
        Value::String(text) => text.parse().ok().map(Amount::Text),
        _ => value.as_u64()?.try_into().ok().map(Amount::Number),
    }
}
