//! Text as people's programs save it: UTF-8 with or without a byte-order mark, or UTF-16 with one.
//!
//! Editors and spreadsheets mark what they save, and some save UTF-16. Code that reads a file or a
//! body that people write decodes it here, so that every interface accepts the same files.

use alloc::borrow::Cow;
use alloc::string::String;
use core::fmt;

/// Why bytes cannot be read as text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TextFault {
    /// Neither UTF-8 nor marked as another encoding.
    Utf8 {
        /// Offset of the first invalid byte, from 0.
        at: usize,
    },
    /// Marked as UTF-16, but malformed.
    BrokenUtf16,
    /// UTF-16 without a byte-order mark.
    UnmarkedUtf16,
    /// Marked as UTF-32.
    Utf32,
}

impl fmt::Display for TextFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Utf8 { .. } => "invalid UTF-8; save the file as UTF-8",
            Self::BrokenUtf16 => "saved as UTF-16, and cut off or damaged; save it as UTF-8",
            Self::UnmarkedUtf16 => "saved as UTF-16 without a byte-order mark; save it as UTF-8",
            Self::Utf32 => "saved as UTF-32; save it as UTF-8",
        })
    }
}

impl core::error::Error for TextFault {}

/// The byte-order mark of UTF-8, which some programs write.
const UTF_8_MARK: &[u8] = b"\xef\xbb\xbf";

/// The bytes without the byte-order mark of UTF-8.
#[must_use]
pub fn unmarked(bytes: &[u8]) -> &[u8] {
    bytes.strip_prefix(UTF_8_MARK).unwrap_or(bytes)
}

/// True for UTF-16 or UTF-32, by its byte-order mark or because every other byte is zero.
#[must_use]
pub fn is_wide(bytes: &[u8]) -> bool {
    matches!(bytes, [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [0, _, ..] | [_, 0, ..])
}

/// The text of a file or a body, without its byte-order mark.
///
/// # Errors
/// The encoding that it was saved in, if that cannot be read.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, TextFault> {
    match bytes {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => Err(TextFault::Utf32),
        [0xff, 0xfe, wide @ ..] => from_wide(wide, u16::from_le_bytes),
        [0xfe, 0xff, wide @ ..] => from_wide(wide, u16::from_be_bytes),
        [0, _, ..] | [_, 0, ..] if bytes.len().is_multiple_of(2) => Err(TextFault::UnmarkedUtf16),
        _ => {
            let text = unmarked(bytes);
            let marked = bytes.len() - text.len();
            core::str::from_utf8(text)
                .map(Cow::Borrowed)
                .map_err(|error| TextFault::Utf8 { at: marked + error.valid_up_to() })
        }
    }
}

fn from_wide(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<Cow<'static, str>, TextFault> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    let units = pairs.iter().map(|pair| unit(*pair));
    let text: Result<String, _> = char::decode_utf16(units).collect();
    text.ok().filter(|_| rest.is_empty()).map(Cow::Owned).ok_or(TextFault::BrokenUtf16)
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;

    fn wide(text: &str, bytes_of: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes_of).collect()
    }

    #[test]
    fn every_marked_form_is_the_same_text() {
        let text = "grün 💚\n";
        let marked = wide(&alloc::format!("\u{feff}{text}"), u16::to_le_bytes);
        assert_eq!(decode(&marked).as_deref(), Ok(text));
        let marked = wide(&alloc::format!("\u{feff}{text}"), u16::to_be_bytes);
        assert_eq!(decode(&marked).as_deref(), Ok(text));
        assert_eq!(decode(alloc::format!("\u{feff}{text}").as_bytes()).as_deref(), Ok(text));
        assert_eq!(decode(text.as_bytes()).as_deref(), Ok(text));
        assert_eq!(decode(b"").as_deref(), Ok(""));
    }

    #[test]
    fn what_cannot_be_read_says_what_it_was_saved_as() {
        let unmarked_wide = wide("a: 1", u16::to_le_bytes);
        for (bytes, fault) in [
            (&b"a\xe4"[..], TextFault::Utf8 { at: 1 }),
            (b"\xef\xbb\xbfa\xe4", TextFault::Utf8 { at: 4 }),
            (b"\xff\xfea", TextFault::BrokenUtf16),
            (b"\xfe\xff\xd8\x00", TextFault::BrokenUtf16),
            (&unmarked_wide, TextFault::UnmarkedUtf16),
            (b"\xff\xfe\0\0a\0\0\0", TextFault::Utf32),
            (b"\0\0\xfe\xff\0\0\0a", TextFault::Utf32),
        ] {
            assert_eq!(decode(bytes), Err(fault), "{bytes:?}");
        }
    }
}
