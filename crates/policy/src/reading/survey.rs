//! A quick check of all texts and names of a payload: most hold no data and ask for nothing.

use serde_json::Value;

use crate::reading::encoded::DataUri;
use crate::reading::kinds::Kinds;
use crate::reading::statements::{graphql, sql};
use crate::reading::{commands, frames, names, prose};
use crate::text::sensitive;
use crate::text::walk;

/// The result of the check.
pub(super) struct Survey {
    /// A text might be opened, or a list turned into records.
    pub(super) opens: bool,
    /// A text may ask for something ([`commands::may_ask`]).
    pub(super) asks: bool,
    /// A text or a name is about something sensitive; unknown if the check ended early.
    pub(super) is_sensitive: Option<bool>,
}

impl Survey {
    pub(super) fn of(payload: &Value) -> Self {
        let mut survey = Self { opens: false, asks: false, is_sensitive: Some(false) };
        survey.opens = survey.finds_data(payload, None);
        survey.is_sensitive = survey.is_sensitive.filter(|_| !survey.opens);
        // The check ended there, so what the others ask for is unknown.
        survey.asks |= survey.opens;
        survey
    }

    /// Records of a list have the same names: those of the item before are known.
    fn finds_data(&mut self, value: &Value, before: Option<&Value>) -> bool {
        match value {
            Value::String(text) => self.finds_in(text, Kinds::of(text)),
            Value::Array(items) => {
                let mut before = None;
                frames::are_rows(items)
                    || items.iter().any(|item| self.finds_data(item, before.replace(item)))
            }
            Value::Object(members) => {
                let before = before.and_then(Value::as_object);
                walk::paired(members, before).any(|(name, member, before)| {
                    before.is_none() && self.finds_in_name(name)
                        || match member {
                            _ if walk::is_text_of(before, member) => false,
                            Value::String(text) => {
                                let kinds = Kinds::of(text);
                                self.finds_in(text, kinds)
                                    || kinds.has(Kinds::OF_LISTS) && names::is_of_records(name)
                                    || matches!(text.as_str(), "Buffer" | "COLUMNS")
                            }
                            Value::Array(_) if frames::names_header(name) => true,
                            other => self.finds_data(other, before),
                        }
                })
            }
            _ => false,
        }
    }

    fn finds_in_name(&mut self, name: &str) -> bool {
        self.note_sensitive(name);
        is_path(name)
    }

    fn note_sensitive(&mut self, text: &str) {
        if self.is_sensitive == Some(false) && sensitive::is_sensitive(text) {
            self.is_sensitive = Some(true);
        }
    }

    fn finds_in(&mut self, text: &str, kinds: Kinds) -> bool {
        self.note_sensitive(text);
        self.asks = self.asks || commands::may_ask(text, kinds);
        may_hold_data(text, kinds)
    }
}

/// `contacts[0].phone`, `users/1/active`
fn is_path(name: &str) -> bool {
    name.bytes().any(|byte| matches!(byte, b'[' | b'.' | b'/'))
}

/// Checks the first characters: this runs for every text of every payload.
pub(super) fn may_hold_data(text: &str, kinds: Kinds) -> bool {
    if kinds.is_word(text) {
        return false;
    }
    let bytes = text.as_bytes();
    let Some(first) = bytes.iter().find(|byte| !byte.is_ascii_whitespace()) else {
        return false;
    };
    if matches!(first, b'{' | b'[' | b'(' | b'%' | b'"' | b'<' | 0xef) || kinds.has(Kinds::LINE_END)
    {
        return true;
    }
    if matches!(first, b'd' | b'D') && DataUri::of(text).is_some() {
        return true;
    }
    if sql::may_be(text) || graphql::may_be(text) {
        return true;
    }
    let is_address =
        || kinds.has(Kinds::AT) && !(kinds.has(Kinds::OF_LISTS) && bytes.contains(&b'\\'));
    // A URI, base64, a form, or a list has no space within the first word.
    if !kinds.has(Kinds::AFTER_WORDS) {
        return bytes.len() >= 16 && !is_address();
    }
    let ends = |byte: &u8| matches!(byte, b' ' | b',' | b';' | b'=' | b'\t' | b'|' | b'\r');
    bytes.iter().find(|byte| ends(byte)) != Some(&b' ')
        || kinds.has(Kinds::AT)
        || kinds.has(Kinds::OF_DATA) && prose::may_hold(text, kinds)
}
