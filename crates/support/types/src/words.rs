//! Wording that the messages of several crates share.

use alloc::format;
use alloc::string::String;
use core::fmt::Display;

/// A count with a regular noun, such as `1 record` or `2 records`.
#[must_use]
pub fn counted<N: Copy + Display + PartialEq + From<u8>>(count: N, noun: &str) -> String {
    format!("{count} {noun}{}", if count == N::from(1) { "" } else { "s" })
}
