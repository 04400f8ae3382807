//! Puts the rows of a preview into a payload, where rules read them as `before`.

use ledger::forms::previews::TargetRow;
use payload_views::diff::operation;
use payloads::Payload;
use payloads::json::{is_dense, parse_str};
use serde_json::{Map, Value};
use types::Operation;

/// The payload with the target's actual values in its records, whatever the agent sent.
pub(crate) fn with_rows(payload: Payload, rows: Vec<TargetRow>) -> Payload {
    let mut value = match payload {
        Payload::Json(value) => value,
        Payload::Text(text) if !is_dense(text.as_bytes()) => match parse_str(&text) {
            Ok(value) => value,
            Err(_) => return Payload::Text(text),
        },
        other => return other,
    };
    let records = value.get_mut("records").and_then(Value::as_array_mut);
    for (record, row) in records.into_iter().flatten().zip(rows) {
        let is_delete = operation(record) == Operation::Delete;
        let Some(record) = record.as_object_mut() else { continue };
        let before: Map<String, Value> = match row.before.as_deref().map(serde_json::from_str) {
            Some(Ok(before)) => before,
            // A record that does not exist has nothing to clear.
            _ => nothing_of(record.get("set")),
        };
        // Rules on cleared and changed values see a delete as the loss of every field.
        if is_delete {
            let lost = before.keys().map(|field| (field.clone(), Value::Null));
            record.insert("set".into(), Value::Object(lost.collect()));
        }
        // A grown map has spare capacity, which adds up over a hundred thousand records.
        let mut tight = Map::with_capacity(before.len());
        tight.extend(before);
        record.insert("before".into(), Value::Object(tight));
    }
    Payload::Json(value)
}

fn nothing_of(set: Option<&Value>) -> Map<String, Value> {
    let fields = set.and_then(Value::as_object).into_iter().flat_map(Map::keys);
    fields.map(|field| (field.clone(), Value::Null)).collect()
}
