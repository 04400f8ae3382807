//! The `title` of a gate: a sentence with placeholders such as `{{customer.name}}`.
//!
//! Invariant: a value is inserted as text and is never searched for further placeholders.

use serde_json::Value;
use types::limits::{TITLE_CHARS_MAX, TITLE_PLACEHOLDERS_MAX};

use super::fields::text_of;
use super::titles::plain;
use crate::text::path::{self, lookup};

/// Why a title cannot be used.
pub(crate) fn fault(title: &str) -> Option<String> {
    if title.chars().count() > TITLE_CHARS_MAX {
        return Some(format!("a title has at most {TITLE_CHARS_MAX} characters; shorten it"));
    }
    if title.trim().is_empty() || title.contains(char::is_control) {
        return Some("a title is one line of text, such as `Refund {{amount}}`".into());
    }
    let Some(paths) = placeholders(title) else {
        return Some("the braces of this title are not paired; write `{{amount}}`".into());
    };
    if paths.len() > TITLE_PLACEHOLDERS_MAX {
        return Some(format!(
            "a title has at most {TITLE_PLACEHOLDERS_MAX} placeholders; list other fields in \
             `key_fields`"
        ));
    }
    paths.into_iter().find_map(|path| {
        let why = "a placeholder is a dot path into the payload, such as `{{customer.id}}`, \
                   without filters or expressions";
        if path.contains(['|', '(', '{', '}']) { Some(why.into()) } else { path::fault(path) }
    })
}

/// The dot paths of the placeholders; `None` if the braces are not paired.
pub(super) fn placeholders(title: &str) -> Option<Vec<&str>> {
    Some(pieces(title)?.into_iter().filter_map(|(_, path)| path).collect())
}

/// The title with its values; `None` if the payload lacks one, which would leave a gap in it.
pub(super) fn fill(title: &str, payload: &Value) -> Option<String> {
    let mut filled = String::new();
    for (text, path) in pieces(title)? {
        filled.push_str(&types::name::visible(text));
        if let Some(path) = path {
            let value = lookup(payload, path).filter(|value| !value.is_null())?;
            let text = Some(text_of(value)).filter(|text| !text.trim().is_empty())?;
            filled.push_str(&plain(&text));
        }
    }
    Some(filled)
}

/// Each stretch of fixed text, with the placeholder that follows it.
fn pieces(title: &str) -> Option<Vec<(&str, Option<&str>)>> {
    let (mut pieces, mut rest) = (Vec::new(), title);
    while let Some((text, after)) = rest.split_once("{{") {
        let (path, after) = after.split_once("}}")?;
        pieces.push((text, Some(path.trim())));
        rest = after;
    }
    pieces.push((rest, None));
    pieces.iter().all(|(text, _)| !text.contains("}}")).then_some(pieces)
}
