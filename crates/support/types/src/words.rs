//! Wording that the messages of several crates share.

use alloc::format;
use alloc::string::String;
use core::fmt::Display;

/// A count with a regular noun, such as `1 record` or `2 records`.
#[must_use]
pub fn counted<N: Copy + Display + PartialEq + From<u8>>(count: N, noun: &str) -> String {
    format!("{count} {noun}{}", if count == N::from(1) { "" } else { "s" })
}

/// The first characters of a text, with an ellipsis if it has more.
#[must_use]
pub fn shortened(text: &str, chars_max: usize) -> String {
    let cut = text.char_indices().nth(chars_max);
    cut.map_or_else(|| text.into(), |(at, _)| format!("{}…", &text[..at]))
}
