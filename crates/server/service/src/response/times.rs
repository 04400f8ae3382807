//! Time formats: output is ISO 8601 in UTC with milliseconds; input is text or milliseconds.

use serde_json::Value;

pub(crate) use audit_json::times::{iso, read_text, read_time};

/// Unix milliseconds of a time that a client sent: a number of them, a time with its zone, or a
/// date, which is its midnight in UTC.
pub(crate) fn read_ms(value: &Value) -> Option<i64> {
    match value {
        Value::Number(number) => {
            // Truncates fractions of a millisecond.
            let text = number.to_string();
            text.split_once('.').map_or(&*text, |(whole, _)| whole).parse().ok()
        }
        Value::String(text) => read_text(text),
        _ => None,
    }
}
