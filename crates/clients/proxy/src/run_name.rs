//! The name of a run, in a token and in a message.
//!
//! Invariant: a token needs no escaping in a URL, because not all clients would undo it.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use types::limits::RUN_CHARS_MAX;

use crate::config::is_plain;

/// Begins a name in base64.
const ENCODED: char = '~';

/// The name as the gate stores it. The gate would cut a longer one, and so could join two runs.
pub(crate) fn checked(name: &str) -> Result<&str, String> {
    let name = name.trim();
    if !(1..=RUN_CHARS_MAX).contains(&name.chars().count()) {
        return Err(format!("the name of a run must have 1 to {RUN_CHARS_MAX} characters"));
    }
    // These would be lost from the path of a URL.
    if matches!(name, "." | "..") || name.contains(char::is_control) {
        return Err("the name of a run cannot be `.` or `..`, or have a control character".into());
    }
    Ok(name)
}

pub(crate) fn encoded(name: &str) -> String {
    match name.split('.').all(is_plain) {
        true => name.to_owned(),
        false => format!("{ENCODED}{}", URL_SAFE_NO_PAD.encode(name)),
    }
}

pub(crate) fn decoded(text: &str) -> Option<String> {
    let Some(encoded) = text.strip_prefix(ENCODED) else { return Some(text.to_owned()) };
    String::from_utf8(URL_SAFE_NO_PAD.decode(encoded).ok()?).ok()
}

/// The name as one word of a shell.
pub(crate) fn quoted(name: &str) -> String {
    match name.split('.').all(is_plain) {
        true => name.to_owned(),
        false => format!("'{}'", name.replace('\'', r"'\''")),
    }
}
