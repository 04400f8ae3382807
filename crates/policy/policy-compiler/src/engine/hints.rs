//! Keeps the gate's own notes in a rollback away from the rules.
//!
//! Those notes can have lists, which would be counted as the rollback's records. A condition on
//! `record` could then not be evaluated, and people could approve what it blocks.

use payloads::{Payload, Subject};
use serde_json::Value;

/// The member of a record's `before` in which a rollback has the notes for its executor.
pub const ROLLBACK_HINTS: &str = "qgate.hints";

/// The payload of a rollback without those notes, if it has any.
pub(super) fn without_hints(subject: &Subject<'_>) -> Option<Payload> {
    let (Payload::Json(value), Some(_)) = (subject.payload, subject.proposal.undoes) else {
        return None;
    };
    let has_hints = |record: &Value| record["before"].get(ROLLBACK_HINTS).is_some();
    let mut value = value["records"].as_array()?.iter().any(has_hints).then(|| value.clone())?;
    for record in value["records"].as_array_mut()? {
        if let Some(Value::Object(before)) = record.get_mut("before") {
            before.shift_remove(ROLLBACK_HINTS);
        }
    }
    Some(Payload::Json(value))
}
