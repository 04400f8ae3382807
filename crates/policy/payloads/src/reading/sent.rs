//! A payload as it was sent, for what is about its exact text: lengths, patterns and dedup keys.
//!
//! [`Originals`] finds the text that an opened value stands for. [`literal`] reads a payload as
//! the first release did. Windows that it opened depend on that, so it never changes for a payload
//! within the budget. Any other payload is held.

use std::borrow::Cow;
use std::collections::BTreeMap;

use serde_json::Value;

use crate::reading::budget::Budget;
use crate::reading::encoded::{DataUri, Decoded, is_blank};
use crate::text::path::KeptPath;
use crate::{Payload, json};

/// A text that was replaced by what it holds.
pub struct Opened {
    /// Where it is in the payload.
    pub place: KeptPath,
    /// The text as it was sent.
    pub text: String,
    /// The value lacks words of the text, or has them in other places: a table, text around JSON.
    pub is_lossy: bool,
}

/// The texts that values of an opened payload stand for, by the address of the value.
#[derive(Default)]
pub struct Originals<'v>(BTreeMap<*const Value, &'v str>);

impl<'v> Originals<'v> {
    /// Of several texts in one place the first counts, which is the outermost.
    pub fn of(payload: &'v Value, opened: impl IntoIterator<Item = &'v Opened>) -> Self {
        let mut texts = BTreeMap::new();
        for Opened { place, text, .. } in opened {
            if let Some(value) = place.find(payload) {
                texts.entry(core::ptr::from_ref(value)).or_insert(text.as_str());
            }
        }
        Self(texts)
    }

    /// The text that this value of the payload was opened from.
    pub fn text(&self, value: &Value) -> Option<&'v str> {
        self.0.get(&core::ptr::from_ref(value)).copied()
    }

    /// The value with its texts in place of what they hold.
    pub fn restored<'o>(&self, value: &'o Value) -> Cow<'o, Value> {
        if let Some(text) = self.text(value) {
            return Cow::Owned(text.into());
        }
        let inner = |value| self.restored(value).into_owned();
        match value {
            _ if self.0.is_empty() => Cow::Borrowed(value),
            Value::Array(items) => Cow::Owned(items.iter().map(inner).collect()),
            Value::Object(members) => Cow::Owned(
                members.iter().map(|(name, member)| (name.clone(), inner(member))).collect(),
            ),
            _ => Cow::Borrowed(value),
        }
    }
}

/// The JSON that a payload is as a whole, also as a text, as lines of objects or in a `data:` URI.
/// No text within it is opened.
pub fn literal(payload: &Payload) -> Option<Cow<'_, Value>> {
    match payload {
        Payload::Absent | Payload::Reference(_) | Payload::Dense(_) => None,
        Payload::Text(text) | Payload::Json(Value::String(text)) => {
            let value = match DataUri::of(text).map(|uri| uri.decode()) {
                None => of_text(text, text),
                Some(Some(Decoded::Text(decoded))) => of_text(&decoded, text),
                Some(_) => None,
            };
            value.map(Cow::Owned)
        }
        Payload::Json(value) => Some(Cow::Borrowed(value)),
    }
}

fn of_text(text: &str, sent: &str) -> Option<Value> {
    let body = text.trim_start_matches(is_blank);
    if !body.starts_with(['{', '[']) || !Budget::default().grant(sent).covers(text) {
        return None;
    }
    json::parse_str(body).ok().or_else(|| {
        let lines = body.lines().filter(|line| !line.trim().is_empty());
        lines.map(|line| json::parse_str(line).ok().filter(Value::is_object)).collect()
    })
}
