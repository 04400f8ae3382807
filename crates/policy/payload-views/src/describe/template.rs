//! The `title` of a gate: a sentence with placeholders such as `{{customer.name}}`.
//!
//! Invariant: a value is inserted as text and is never searched for further placeholders.

use payloads::text::path::lookup;
use payloads::text::title::pieces;
use serde_json::Value;

use super::fields::text_of;
use super::titles::plain;
use crate::declared::Declared;

/// The title with its values; `None` if the payload lacks one, which would leave a gap in it.
pub(super) fn fill(title: &str, payload: &Value, declared: &Declared) -> Option<String> {
    let mut filled = String::new();
    for (text, path) in pieces(title)? {
        filled.push_str(&types::name::visible(text));
        if let Some(path) = path {
            let sent = || lookup(payload, path).filter(|value| !value.is_null()).map(text_of);
            let text = declared.placeholder(path).or_else(sent);
            let text = text.filter(|text| !text.trim().is_empty())?;
            filled.push_str(&plain(&text));
        }
    }
    Some(filled)
}
