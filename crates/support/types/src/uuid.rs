//! UUIDs in the keys of payloads.

/// Whether a text is a UUID with hyphens that can be written in another letter case.
#[must_use]
pub fn is_uuid_with_letters(text: &str) -> bool {
    let fits = |(at, byte): (usize, u8)| match at {
        8 | 13 | 18 | 23 => byte == b'-',
        _ => byte.is_ascii_hexdigit(),
    };
    text.len() == 36
        && text.bytes().enumerate().all(fits)
        && text.bytes().any(|byte| byte.is_ascii_alphabetic())
}
