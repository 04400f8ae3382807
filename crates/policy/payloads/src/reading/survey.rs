//! A quick check of all texts and names of a payload: most hold no data.

use serde_json::Value;

use crate::reading::budget::Budget;
use crate::reading::encoded::{DataUri, in_base64, in_hexadecimal};
use crate::reading::statements::{graphql, sql};
use crate::reading::{embedded, frames, names};
use crate::text::sensitive;
use crate::text::walk;

/// The result of the check.
pub(super) struct Survey {
    /// A text might be opened, or a list turned into records.
    pub(super) opens: bool,
    /// A text or a name is about something sensitive; unknown if the check ended early.
    pub(super) is_sensitive: Option<bool>,
}

impl Survey {
    pub(super) fn of(payload: &Value) -> Self {
        let mut survey = Self { opens: false, is_sensitive: Some(false) };
        survey.opens = survey.finds_data(payload, None);
        survey.is_sensitive = survey.is_sensitive.filter(|_| !survey.opens);
        survey
    }

    /// Records of a list have the same names: those of the item before are known.
    fn finds_data(&mut self, value: &Value, before: Option<&Value>) -> bool {
        match value {
            Value::String(text) => self.finds_in(text),
            Value::Array(items) => {
                let mut before = None;
                frames::are_rows(items)
                    || items.iter().any(|item| self.finds_data(item, before.replace(item)))
            }
            Value::Object(members) => {
                let before = before.and_then(Value::as_object);
                walk::paired(members, before).any(|(name, member, before)| {
                    if before.is_none() {
                        self.note_sensitive(name);
                    }
                    match member {
                        _ if walk::is_text_of(before, member) => false,
                        Value::String(text) => {
                            self.finds_in(text)
                                || !is_word(text) && names::is_of_records(name)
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

    fn note_sensitive(&mut self, text: &str) {
        if self.is_sensitive == Some(false) && sensitive::is_sensitive(text) {
            self.is_sensitive = Some(true);
        }
    }

    fn finds_in(&mut self, text: &str) -> bool {
        self.note_sensitive(text);
        may_hold_data(text)
    }
}

/// Whether opening a value would certainly change nothing and note nothing. Most payloads that a
/// [`Survey`] does not rule out only have a long id. `name` is that of the value's member.
pub(super) fn stays_as_sent(value: &Value, name: Option<&str>, budget: &Budget) -> bool {
    match value {
        Value::String(text) => {
            let is_list = name.is_some_and(names::is_of_records) && !is_word(text);
            !is_list
                && !matches!(text.as_str(), "Buffer" | "COLUMNS")
                && (!may_hold_data(text) || is_identifier(text) && budget.covers(text))
        }
        // Only lists of lists are turned into records.
        Value::Array(items) => {
            items.iter().all(|item| !item.is_array() && stays_as_sent(item, None, budget))
        }
        Value::Object(members) => {
            members.iter().all(|(name, member)| stays_as_sent(member, Some(name), budget))
        }
        _ => true,
    }
}

/// Whether a text is one word that encodes nothing, such as a UUID. Of the formats that are opened,
/// only SQL, hexadecimal digits and base64 can be written with these characters.
pub(super) fn is_identifier(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'))
        && !sql::may_be(text)
        && in_hexadecimal(text).is_none()
        && in_base64(text).is_none()
}

/// One word or address, as most texts of records are.
pub(super) fn is_word(text: &str) -> bool {
    text.bytes().all(|byte| {
        byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.' | b'@' | b'+')
    })
}

/// Whether a text may be in a format that is opened. This runs for every text of every payload.
pub(super) fn may_hold_data(text: &str) -> bool {
    let Some(first) = text.trim_ascii_start().bytes().next() else { return false };
    if is_word(text) {
        return text.len() >= 16 && !text.contains(['@', '.']);
    }
    // A URI, base64, a form, or a list has no space within the first word.
    let ends_word = |byte: &u8| matches!(byte, b' ' | b',' | b';' | b'=' | b'\t' | b'|');
    matches!(first, b'{' | b'[' | b'(' | b'%' | b'"' | b'<' | 0xef)
        || memchr::memchr3(b'\n', b'\r', b'@', text.as_bytes()).is_some()
        || text.bytes().find(ends_word).map_or(text.len() >= 16, |byte| byte != b' ')
        || DataUri::of(text).is_some()
        || sql::may_be(text)
        || graphql::may_be(text)
        || embedded::may_hold(text)
}
