//! Payloads and the bank's answers as JSON, and back.

use serde_json::{Value, json};
use types::{LookupAnswer, LookupRequest, LookupResult, LookupSource};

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

pub(super) fn payload(request: &Request) -> payloads::Payload {
    let record = |set| json!({ "id": request.account, "set": fields(set) });
    let mut records = vec![record(request.fields)];
    if request.extra == Some(Extra::FalseBefore) {
        let account = json!({ "balance": 55, "payee": { "id": 2 } });
        records[0]["before"] = json!({ "amount": 1_000, "note": "", "account": account });
    }
    let second = |value| Fields { amount: Some(Amount::Number(value)), ..Fields::PLAIN };
    records.extend(request.second.map(second).map(record));
    payloads::Payload::Json(json!({ "records": records }))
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

/// The bank's answer. A mandate has its account as a field, which no request sets.
pub(super) fn lookup(request: &LookupRequest, lookup: Lookup) -> LookupResult {
    let account = lookup.account().map(|Account { balance, payee, manager, updated_at }| {
        json!({
            "balance": amount(balance),
            "payee": { "id": payee },
            "manager": names(manager),
            "updated_at": updated_at,
        })
    });
    match (lookup, &request.source) {
        (Lookup::Failed, _) => LookupResult::Failed("the bank is down".into()),
        (_, LookupSource::Before(_)) => {
            LookupResult::Found(json!({ &request.keys[0]: { "account": account } }).to_string())
        }
        _ => account.map_or(LookupResult::NotFound, |found| LookupResult::Found(found.to_string())),
    }
}

pub(super) fn parse_lookup(LookupAnswer { request, result }: &LookupAnswer) -> Option<Lookup> {
    let mut account: Value = match result {
        LookupResult::Found(text) => serde_json::from_str(text).ok()?,
        LookupResult::NotFound => Value::Null,
        LookupResult::Failed(_) => return Some(Lookup::Failed),
    };
    if matches!(request.source, LookupSource::Before(_)) {
        account = account[&request.keys[0]]["account"].take();
    }
    if account.is_null() {
        return Some(Lookup::NotFound);
    }
    Some(Lookup::Found(Account {
        balance: parse_amount(&account["balance"])?,
        payee: account["payee"]["id"].as_u64()?.try_into().ok()?,
        manager: parse_names(&account["manager"])?,
        updated_at: account["updated_at"].as_u64()?.try_into().ok()?,
    }))
}

pub(super) fn names(names: Names) -> Value {
    match names {
        Names::One(who) => json!(format!("{who:?}")),
        Names::Either(one, other) => json!([one, other].map(|who| format!("{who:?}"))),
        Names::Group(group) => json!(format!("{group:?}").to_lowercase()),
        Names::Empty => json!(""),
        Names::Unknown => json!("Zed"),
    }
}

fn parse_names(value: &Value) -> Option<Names> {
    MANAGERS.into_iter().find(|one| names(*one) == *value)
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
