//! Numbered texts in payloads, by which their copies can be found.

use std::collections::BTreeSet;

const PREFIX: &str = "canary-";
const DIGITS: usize = 6;

pub(crate) fn text(number: u64) -> String {
    format!("{PREFIX}{number:0DIGITS$}")
}

/// Also finds a text whose number has been compressed.
pub(crate) fn find_all(bytes: &[u8]) -> BTreeSet<String> {
    let text_at = |start: usize| {
        let end = bytes.len().min(start + PREFIX.len() + DIGITS);
        String::from_utf8_lossy(&bytes[start..end]).into_owned()
    };
    memchr::memmem::find_iter(bytes, PREFIX).map(text_at).collect()
}
