//! The rollback of a guarded call, shown as the update of one record.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};

/// Values that are listed one by one. Beyond that, the two states are shown whole.
const FIELDS_MAX: usize = 10_000;
/// A value below a longer path is shown whole, so that paths cannot multiply the size of a state.
const PATH_BYTES_MAX: usize = 256;
const ROOT: &str = "state";

/// The update from the written state to the earlier one, and the rest of the payload.
pub(super) fn as_update(payload: &[u8]) -> (Value, Value) {
    let payload = payloads::json::parse(payload).unwrap_or_default();
    let (from, to) = (&payload["from"], &payload["to"]);
    let mut update = Update::default();
    update.compare(ROOT.to_owned(), from, to);
    if update.set.len() > FIELDS_MAX {
        update = Update::default();
        update.insert(ROOT.to_owned(), from, to);
    }
    let record = json!({ "id": payload["function"], "set": update.set, "before": update.before });
    (record, json!({ "arguments": payload["arguments"] }))
}

/// The values that differ, by their paths.
#[derive(Default)]
struct Update {
    before: Map<String, Value>,
    set: Map<String, Value>,
}

impl Update {
    fn compare(&mut self, path: String, from: &Value, to: &Value) {
        match (from, to) {
            _ if from == to || self.set.len() > FIELDS_MAX => {}
            _ if path.len() > PATH_BYTES_MAX => self.insert(path, from, to),
            (Value::Object(old), Value::Object(new)) => {
                for name in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
                    // Quotes keep `a.b` apart from the `b` of `a`.
                    let is_plain = !name.contains(['.', '[', '"']);
                    let step = if is_plain { name.clone() } else { json!(name).to_string() };
                    self.compare(format!("{path}.{step}"), &from[name], &to[name]);
                }
            }
            (Value::Array(old), Value::Array(new)) if old.len() == new.len() => {
                for (index, (old, new)) in old.iter().zip(new).enumerate() {
                    self.compare(format!("{path}[{index}]"), old, new);
                }
            }
            _ => self.insert(path, from, to),
        }
    }

    fn insert(&mut self, path: String, from: &Value, to: &Value) {
        self.before.insert(path.clone(), from.clone());
        self.set.insert(path, to.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_guarded_rollback_lists_each_value_that_differs() {
        let payload = json!({
            "from": { "rows": [{ "id": 7, "score": 1 }], "a": { "b": 1 }, "tags": ["x"] },
            "to": { "rows": [{ "id": 7, "score": 70 }], "a": {}, "a.b": 2, "tags": [] },
        });
        let (record, _) = as_update(payload.to_string().as_bytes());
        let expected = json!({
            "state.rows[0].score": 70, "state.a.b": null, "state.\"a.b\"": 2, "state.tags": [],
        });
        assert_eq!(record["set"], expected);
        assert_eq!(record["before"]["state.rows[0].score"], 1);
    }
}
