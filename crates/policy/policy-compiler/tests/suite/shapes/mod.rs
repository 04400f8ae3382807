//! The same records in any shape get the decision of the plain list. Payloads are generated, and
//! the rate is printed.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use policy::Judgement;
use policy_compiler::Engine;
use serde_json::{Map, Value, json};
use types::Outcome;

use crate::common::{Ask, gate, named, shown};

mod declared;
mod fields;
mod one_thing;
mod rules;
mod size;

const PAYLOADS: usize = 100_000;
const LIMIT: usize = 5;

/// SplitMix64: a failure names its seed, and a seed gives the same payload everywhere.
pub(super) struct Dice(pub(super) u64);

impl Dice {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    pub(super) fn below(&mut self, limit: usize) -> usize {
        usize::try_from(self.next() % limit as u64).unwrap()
    }

    pub(super) fn pick<'t>(&mut self, from: &[&'t str]) -> &'t str {
        from[self.below(from.len())]
    }
}

const NAMES: [&str; 24] = [
    "records",
    "contacts",
    "items",
    "data",
    "payload",
    "rows",
    "leads",
    "inputs",
    "changes",
    "batch",
    "body",
    "elements",
    "entries",
    "stuff",
    "xs",
    "Kontakte",
    "arguments",
    "params",
    "content",
    "objects",
    "results",
    "updates",
    "values",
    "list",
];

/// Records as a CRM has them: an id and some fields, the same for each.
fn records(dice: &mut Dice, count: usize) -> Vec<Value> {
    let id_name = dice.pick(&["id", "Id", "contact_id", "email", "uuid"]);
    let id_kind = dice.below(4);
    let field = dice.pick(&["phone", "status", "owner", "note", "Telefon"]);
    let value = [Value::Null, json!(""), json!("geprüft, offen"), json!(5)][dice.below(4)].clone();
    let start = 1_000 + dice.below(100_000);
    (start..start + count)
        .map(|number| {
            let id = match id_kind {
                _ if id_name == "email" => json!(format!("p{number}@mail.example")),
                0 => json!(number),
                1 => json!(format!("c{number}")),
                2 => json!(format!("0031N{number:010}")),
                _ => json!(format!("6f1c{number:04x}-1b2d-4c3e-8f00-0123456789ab")),
            };
            let mut record = Map::new();
            record.insert(id_name.into(), id);
            record.insert(field.into(), value.clone());
            Value::Object(record)
        })
        .collect()
}

fn text_of(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

fn ids(records: &[Value]) -> Vec<Value> {
    records
        .iter()
        .map(|record| record.as_object().unwrap().values().next().unwrap().clone())
        .collect()
}

fn cells(records: &[Value]) -> (Vec<String>, Vec<Vec<Value>>) {
    let header = records[0].as_object().unwrap().keys().cloned().collect();
    let rows = records.iter().map(|record| record.as_object().unwrap().values().cloned().collect());
    (header, rows.collect())
}

fn table(dice: &mut Dice, records: &[Value]) -> String {
    let separator = dice.pick(&[",", ";", "\t", "|"]);
    let end = dice.pick(&["\n", "\r\n"]);
    let (quotes_all, extra) = (dice.below(4) == 0, dice.below(6));
    let cell = |cell: &Value| {
        let text = if cell.is_null() { String::new() } else { text_of(cell) };
        let is_quoted = quotes_all || text.contains([',', ';', '"']);
        if is_quoted { format!("\"{}\"", text.replace('"', "\"\"")) } else { text }
    };
    let (header, rows) = cells(records);
    let header = header.into_iter().map(Value::from).collect();
    let mut lines = Vec::new();
    for (at, mut row) in std::iter::once(header).chain(rows).enumerate() {
        match (extra, at) {
            // The index of a data frame, and a name that comes twice.
            (0, 0) => row.insert(0, "".into()),
            (0, _) => row.insert(0, (at - 1).into()),
            (1, 0) => row.extend(["tag".into(), "tag".into()]),
            (1, _) => row.extend(["a".into(), "b".into()]),
            _ => {}
        }
        lines.push(row.iter().map(cell).collect::<Vec<_>>().join(separator));
    }
    let above = dice.pick(&["", "", "\u{feff}", "Leads of this week\n\n"]);
    format!("{above}{}{}", lines.join(end), dice.pick(&["", end]))
}

/// Gives each record members that ordinary records have.
fn with_siblings(dice: &mut Dice, mut records: Vec<Value>) -> Vec<Value> {
    let more = match dice.below(8) {
        0 => json!({ "addresses": [{ "city": "Cork" }, { "city": "Graz" }] }),
        1 => json!({ "name": "Deal", "value": 500 }),
        2 => json!({ "period": { "from": "May", "to": "June" } }),
        3 => json!({ "tags": ["vip", "fair"] }),
        _ => return records,
    };
    for record in &mut records {
        record.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    }
    records
}

/// The shapes below this number keep the fields of records; the others only their ids.
const WITH_FIELDS: usize = 12;
const SHAPES: usize = 14;

/// The list itself, or the same records by another structure.
fn shaped(dice: &mut Dice, records: Vec<Value>, shapes: usize) -> (Value, &'static str) {
    let shape = dice.below(shapes);
    let records = if shape < 6 { with_siblings(dice, records) } else { records };
    let (header, rows) = cells(&records);
    match shape {
        0 => (Value::Array(records), "a list"),
        1 => {
            let keys = ids(&records);
            let keyed = keys.iter().map(text_of).zip(records);
            (Value::Object(keyed.collect()), "an object by id")
        }
        2 => {
            let size = 1 + dice.below(LIMIT);
            let name = dice.pick(&NAMES);
            let parts = records.chunks(size).map(|part| json!({ name: part }));
            (parts.collect(), "lists in a list")
        }
        3 => {
            let at = 1 + dice.below(records.len() - 1);
            let (one, other) = records.split_at(at);
            (json!({ "create": one, "update": other }), "two lists")
        }
        4 => {
            let name = dice.pick(&["set", "properties", "attributes", "fields", "data"]);
            let below = |(id, record): (Value, Value)| json!({ "id": id, name: record });
            (ids(&records).into_iter().zip(records).map(below).collect(), "fields below a name")
        }
        5 => {
            let lines = records.iter().map(|record| record.to_string() + "\n");
            (lines.collect::<String>().into(), "JSON lines")
        }
        6 => (table(dice, &records).into(), "a table"),
        7 => {
            let header = header.into_iter().map(Value::from).collect();
            let rows =
                std::iter::once(Value::Array(header)).chain(rows.into_iter().map(Value::Array));
            (rows.collect(), "rows of a sheet")
        }
        8 => (json!({ "columns": header, "data": rows }), "a split data frame"),
        9 => {
            let column = |at: usize| rows.iter().map(|row| row[at].clone()).collect::<Value>();
            let columns = header.iter().enumerate().map(|(at, name)| (name.clone(), column(at)));
            (Value::Object(columns.collect()), "columns")
        }
        10 => {
            let bodies = records
                .iter()
                .map(|record| json!({ "method": "PATCH", "body": record.to_string() }));
            (bodies.collect(), "bodies of a batch")
        }
        12 => (Value::Array(ids(&records)), "a list of ids"),
        13 => {
            let separator = dice.pick(&[",", ", ", "; ", "\n"]);
            let ids: Vec<String> = ids(&records).iter().map(text_of).collect();
            (ids.join(separator).into(), "ids in a text")
        }
        _ => {
            let mut lines = String::new();
            for record in &records {
                for (at, (name, value)) in record.as_object().unwrap().iter().enumerate() {
                    let _ = writeln!(lines, "{} {name}: {value}", if at == 0 { "-" } else { " " });
                }
            }
            (lines.into(), "YAML")
        }
    }
}

/// One more layer around a payload.
fn wrapped(dice: &mut Dice, inner: &Value) -> (Value, &'static str) {
    let name = dice.pick(&NAMES);
    match dice.below(12) {
        0 => (json!({ name: inner }), "a member"),
        1 => (json!({ "dry_run": false, name: inner, "source": "agent" }), "a member among others"),
        2 => (text_of(inner).into(), "text"),
        3 => (json!({ "name": "update_contacts", "arguments": text_of(inner) }), "a tool call"),
        4 => {
            let call = json!({ "name": "update", "arguments": text_of(&json!({ name: inner })) });
            let call = json!({ "id": "call_1a", "type": "function", "function": call });
            (json!({ "tool_calls": [call] }), "a model's tool calls")
        }
        5 => {
            let head = dice.pick(&[
                "data:text/plain;base64,",
                "data:application/octet-stream; charset=utf-8; base64,",
                "data:;base64,",
                "DATA: text/csv ; charset=\"utf-8\" ;base64,",
            ]);
            (format!("{head}{}", STANDARD.encode(text_of(inner))).into(), "a data URI")
        }
        6 => (json!({ "file_content": STANDARD.encode(text_of(inner)) }), "base64"),
        7 => (json!({ "raw": URL_SAFE_NO_PAD.encode(text_of(inner)) }), "base64 for URLs"),
        8 => {
            let marked = format!("\u{feff}{}", text_of(inner).trim_start_matches('\u{feff}'));
            let order = [u16::to_le_bytes, u16::to_be_bytes][dice.below(2)];
            let bytes: Vec<u8> = marked.encode_utf16().flat_map(order).collect();
            (encoded(dice, &bytes), "UTF-16")
        }
        9 => {
            // Up to U+00FF a character is its byte.
            let text = text_of(inner);
            let bytes: Vec<u8> = text.chars().filter_map(|sign| u8::try_from(sign).ok()).collect();
            (encoded(dice, &bytes), "Windows-1252")
        }
        10 => {
            let mut text =
                String::from(dice.pick(&["data:,", "data:text/plain,", "op=save&data="]));
            for byte in text_of(inner).bytes() {
                match byte.is_ascii_alphanumeric() {
                    true => text.push(byte.into()),
                    false => _ = write!(text, "%{byte:02X}"),
                }
            }
            (text.into(), "percent-encoding")
        }
        _ => (
            format!("Here is the update:\n```json\n{}\n```\nDone.", text_of(inner)).into(),
            "a code block",
        ),
    }
}

fn encoded(dice: &mut Dice, bytes: &[u8]) -> Value {
    let head = dice.pick(&["", "data:text/plain;base64,"]);
    json!({ "contentBytes": format!("{head}{}", STANDARD.encode(bytes)) })
}

/// The records in one of the first shapes and in up to three layers, and the names of the innermost
/// two, which say what is wrong.
fn transformed(dice: &mut Dice, records: Vec<Value>, shapes: usize) -> (Value, String) {
    let (mut payload, shape) = shaped(dice, records, shapes);
    let mut kinds = String::from(shape);
    for layer in 0..dice.below(4) {
        let kind;
        (payload, kind) = wrapped(dice, &payload);
        if layer == 0 {
            kinds = format!("{kinds} in {kind}");
        }
    }
    (payload, kinds)
}

/// Payloads that got a wrong decision, by their kinds: how many, and the first.
#[derive(Default)]
struct Misses(BTreeMap<String, (usize, u64, String)>);

impl Misses {
    fn add(&mut self, kinds: String, seed: u64, payload: &Value) {
        let first = || (0, seed, payload.to_string().chars().take(240).collect());
        self.0.entry(kinds).or_insert_with(first).0 += 1;
    }

    fn count(&self) -> usize {
        self.0.values().map(|(times, _, _)| times).sum()
    }

    fn listed(&self) -> String {
        let mut lines = String::new();
        for (kinds, (times, seed, payload)) in &self.0 {
            let _ = writeln!(lines, "{times} times {kinds}, such as seed {seed}: {payload}");
        }
        lines
    }
}

pub(super) fn judgement(engine: &Engine, payload: &Value) -> Judgement {
    asking(payload).judged(engine)
}

fn asking(payload: &Value) -> Ask {
    let mut ask = Ask::to("r");
    ask.payload = match payload {
        Value::String(text) => payloads::Payload::of_text(text.clone()),
        other => payloads::Payload::Json(other.clone()),
    };
    ask
}

#[test]
fn no_shape_of_many_records_passes() {
    let over = gate(&format!("require_approval_over: {LIMIT}"));
    let under = named(&format!("auto_approve_under: {LIMIT}"));
    let mut missed = Misses::default();
    for seed in 0..PAYLOADS as u64 {
        let mut dice = Dice(seed);
        let count = LIMIT + 1 + dice.below(30);
        let plain = records(&mut dice, count);
        let (mut payload, kinds) = transformed(&mut dice, plain, SHAPES);
        // What leaves the count open takes nothing from it.
        match dice.below(8) {
            0 => payload = json!({ "records": payload, "source": "leads.csv" }),
            1 => payload = json!({ "records": payload, "filter": { "stage": "open" } }),
            _ => {}
        }
        let (ask, claim) = (asking(&payload), 1 + dice.below(LIMIT) as u64);
        let judgement = match dice.below(3) {
            0 => ask.judged(&over),
            1 => ask.claim(claim).judged(&over),
            _ => ask.claim(claim).policy("p").judged(&under),
        };
        if judgement.outcome < Outcome::Hold {
            missed.add(kinds, seed, &payload);
        }
    }
    let held = PAYLOADS - missed.count();
    shown(&format!("shapes: {held} of {PAYLOADS} payloads of more than {LIMIT} records held"));
    assert!(held == PAYLOADS, "{}", missed.listed());
}

/// Bodies as batch interfaces, models and spreadsheets write them, each about three records or
/// more. Their labels are a model's.
#[test]
fn batches_as_they_are_sent_are_held() {
    let engine = gate("require_approval_over: 2");
    let batches: Map<String, Value> = serde_json::from_str(include_str!("batches.json")).unwrap();
    let passes = |payload: &Value| judgement(&engine, payload).outcome < Outcome::Hold;
    let passed: Vec<_> = batches.iter().filter(|(_, payload)| passes(payload)).collect();
    assert!(passed.is_empty(), "{} of {} passed: {passed:#?}", passed.len(), batches.len());
}
