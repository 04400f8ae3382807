//! The variable `payload` of expressions, and the work that an expression may do on it.

use std::borrow::Cow;

use expression::Limits;
use serde_json::Value;
use types::limits::{RULE_STEPS_BASE, RULE_STEPS_MAX, RULE_STEPS_PER_BYTE};

use crate::Payload;
use crate::reading::sent;

/// The payload as it was sent, unless it is too dense to be read. A text that is JSON as a whole is
/// that JSON.
pub fn value(payload: &Payload) -> Option<Cow<'_, Value>> {
    sent::literal(payload).or_else(|| match payload {
        Payload::Dense(_) => None,
        Payload::Absent => Some(Cow::Owned(Value::Null)),
        Payload::Json(value) => Some(Cow::Borrowed(value)),
        Payload::Text(text) | Payload::Reference(text) => Some(Cow::Owned(text.as_str().into())),
    })
}

/// The number of values and of bytes of text in a value.
pub fn weight(value: &Value) -> u64 {
    let member = |(name, value): (&String, &Value)| name.len() as u64 + weight(value);
    1 + match value {
        Value::String(text) => text.len() as u64,
        Value::Array(items) => items.iter().map(weight).sum(),
        Value::Object(members) => members.iter().map(member).sum(),
        _ => 0,
    }
}

/// The steps and the memory for inputs of this [`weight`].
pub fn limits(weight: u64) -> Limits {
    let steps = RULE_STEPS_PER_BYTE.saturating_mul(weight).saturating_add(RULE_STEPS_BASE);
    Limits { steps: steps.min(RULE_STEPS_MAX), input_bytes: weight }
}
