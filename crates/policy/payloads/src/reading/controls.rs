//! Text with stray control characters, such as an export that is padded with NUL.
//!
//! JSON cannot carry a NUL, so such text arrives encoded, and a [`Reading`] takes it for a file.
//! Its words still reach the target, so the rules that search a payload also search a copy without
//! those characters. Invariant: the copy can only add objections. Counts, keys and kinds never
//! depend on it.

use std::borrow::Cow;

use encoding_rs::WINDOWS_1252;
use serde_json::Value;

use super::Reading;
use super::encoded::{self, DataUri, is_control};
use super::open::LEVELS_MAX;
use crate::{Content, Payload, View};

/// A shorter word in base64 has no room for a term.
const WORD_BYTES_MIN: usize = 8;
/// Data is text if it has at least so many characters for each control character other than NUL.
const UNICODE_CHARS_PER_CONTROL: usize = 8;
/// Random bytes always fit a code page, and about one in eight is then a control character.
const CODE_PAGE_CHARS_PER_CONTROL: usize = 100;

/// The payload as targets may read it, if it has text with control characters. They may stand
/// inside a word or between two, so one copy leaves them out and one has spaces in their place.
pub fn cleaned_payloads(view: &View<'_>) -> Vec<Payload> {
    let copy = |replacement: &str| {
        let mut value = match &view.content {
            Content::Absent => None,
            Content::Json(value) => cleaned(value, replacement),
            Content::Text(text) => cleaned_text(text, replacement).map(Value::from),
            Content::Opaque(text) => cleaned_text(text, replacement).map(Value::from),
        }?;
        // A mail with a NUL can have an attachment with another.
        for _ in 0..LEVELS_MAX {
            let inner = cleaned(&Reading::of(Cow::Borrowed(&value)).value, replacement);
            let Some(inner) = inner else { break };
            value = inner;
        }
        Some(Payload::Json(value))
    };
    ["", " "].into_iter().map_while(copy).collect()
}

/// Returns `None`, and copies nothing, if no text in the value has to be cleaned.
fn cleaned(value: &Value, replacement: &str) -> Option<Value> {
    let mut copy = None;
    match value {
        Value::String(text) => return cleaned_text(text, replacement).map(Value::from),
        Value::Array(items) => {
            for (at, item) in items.iter().enumerate() {
                if let Some(item) = cleaned(item, replacement) {
                    copy.get_or_insert_with(|| value.clone())[at] = item;
                }
            }
        }
        Value::Object(members) => {
            for (name, member) in members {
                if let Some(member) = cleaned(member, replacement) {
                    copy.get_or_insert_with(|| value.clone())[name] = member;
                }
            }
        }
        _ => {}
    }
    copy
}

fn cleaned_text(text: &str, replacement: &str) -> Option<String> {
    // The decoded parts of a form or a mail can have a NUL themselves.
    let text = if text.contains('\0') { Cow::Borrowed(text) } else { decoded_text(text)?.into() };
    let pieces: Vec<&str> = text.split(is_control).filter(|piece| !piece.is_empty()).collect();
    Some(pieces.join(replacement))
}

/// What an encoded word says, if that is text with control characters.
fn decoded_text(word: &str) -> Option<String> {
    let word = Some(word.trim()).filter(|word| word.len() >= WORD_BYTES_MIN)?;
    let (bytes, charset) = match DataUri::of(word) {
        Some(uri) => (uri.bytes()?, uri.encoding()),
        None => {
            let bytes = encoded::hexadecimal_bytes(word).or_else(|| encoded::base64_bytes(word));
            (bytes.filter(|bytes| encoded::may_be_text(bytes))?, None)
        }
    };
    if encoded::is_media(&bytes) || encoded::is_packed(&bytes) {
        return None;
    }
    let (text, encoding, _) = encoded::encoding_of(&bytes, charset).decode(&bytes);
    let chars_per_control = if encoding == WINDOWS_1252 {
        CODE_PAGE_CHARS_PER_CONTROL
    } else {
        UNICODE_CHARS_PER_CONTROL
    };
    // Padding can be most of a file, so NUL counts neither for nor against it.
    let others = || text.chars().filter(|character| *character != '\0');
    let controls = others().filter(|character| is_control(*character)).count();
    let is_text = controls * chars_per_control <= others().count();
    (is_text && text.contains(is_control)).then(|| text.into_owned())
}
