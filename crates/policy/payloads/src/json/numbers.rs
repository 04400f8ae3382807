//! Numbers in their canonical spelling.
//!
//! Programs write one number in several ways: data frames `5.0` for 5, others `1e2` for 100. Where
//! two requests are compared, and where a count is read, those are the same.

use std::borrow::Cow;
use std::ops::Range;
use std::{iter, mem};

use types::Digest;

use super::read::string_end;
use crate::text::decimal::Decimal;

/// The canonical spelling of a number: `5` for `5.0`, `77.5` for `77.50`, `100` for `1e2`. `None`
/// for what is no number.
#[must_use]
pub fn plain_number(text: &str) -> Option<String> {
    Decimal::parse(text).map(|number| number.text())
}

/// A text of JSON with every number in its canonical spelling; `None` if all of them are. It parses
/// nothing, so white space and the order of members stay.
#[must_use]
pub fn text_with_plain_numbers(text: &[u8]) -> Option<Vec<u8>> {
    Some(plain_pieces(text)?.flat_map(Cow::into_owned).collect())
}

/// The digest of [`text_with_plain_numbers`]. It does not keep that text, in which a number such as
/// `1e63` is many times as long.
#[must_use]
pub fn digest_with_plain_numbers(text: &[u8]) -> Option<Digest> {
    plain_pieces(text).map(Digest::of_joined)
}

/// The pieces of a text with plain numbers; `None` if no number changes.
fn plain_pieces(text: &[u8]) -> Option<impl Iterator<Item = Cow<'_, [u8]>>> {
    let first = next_respelled(text, 0)?;
    let numbers = iter::successors(Some(first), |(last, _)| next_respelled(text, last.end));
    let end = (text.len()..text.len(), String::new());
    let mut copied = 0;
    Some(numbers.chain([end]).flat_map(move |(range, number)| {
        let before = &text[mem::replace(&mut copied, range.end)..range.start];
        [Cow::Borrowed(before), Cow::Owned(number.into_bytes())]
    }))
}

/// The position and the canonical spelling of the next number that has another spelling. `at` must
/// be outside of strings.
fn next_respelled(text: &[u8], mut at: usize) -> Option<(Range<usize>, String)> {
    while let Some(byte) = text.get(at) {
        if !matches!(byte, b'0'..=b'9' | b'-') {
            at = if *byte == b'"' { string_end(text, at + 1) } else { at + 1 };
            continue;
        }
        let end =
            at + text[at..].iter().take_while(|byte| b"0123456789+-.eE".contains(byte)).count();
        if let Some(number) = str::from_utf8(&text[at..end]).ok().and_then(respelled) {
            return Some((at..end, number));
        }
        at = end;
    }
    None
}

/// The canonical spelling of a number that has another. Most are digits alone, and need none.
fn respelled(text: &str) -> Option<String> {
    let digits = text.strip_prefix('-').unwrap_or(text);
    if digits.bytes().all(|byte| byte.is_ascii_digit()) && text != "-0" {
        return None;
    }
    plain_number(text).filter(|plain| plain != text)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::json::{canonical, parse_str};

    proptest! {
        #[test]
        fn strings_are_skipped_as_if_read_byte_by_byte(text in r#"("|\\|,5\.0,|a{1,40}){0,12}"#) {
            let (mut expected, mut rest, mut in_string) = (String::new(), text.as_str(), false);
            while !rest.is_empty() {
                let (length, is_number) = match rest.as_bytes() {
                    [b'\\', _, ..] if in_string => (2, false),
                    [b'5', ..] if !in_string => (3, true),
                    _ => (1, false),
                };
                in_string ^= rest.starts_with('"');
                expected.push_str(if is_number { "5" } else { &rest[..length] });
                rest = &rest[length..];
            }
            let found = text_with_plain_numbers(text.as_bytes());
            prop_assert_eq!(found.as_deref().unwrap_or(text.as_bytes()), expected.as_bytes());
        }
    }

    #[test]
    fn only_the_numbers_of_a_text_are_respelled() {
        let cases = [
            (r#"{"b": [5.0, 77.50], "a":"x"}"#, Some(r#"{"b": [5, 77.5], "a":"x"}"#)),
            (r#"{"a\"":1e+2}"#, Some(r#"{"a\"":100}"#)),
            (r#"["\\",-0.0]"#, Some(r#"["\\",0]"#)),
            ("5.0", Some("5")),
            (r#"["5.0","\"5.0"]"#, None),
            ("[50,-7,77.5,true,1.2.0,-]", None),
            (r#"["cut off\"#, None),
        ];
        for (text, expected) in cases {
            let found = text_with_plain_numbers(text.as_bytes());
            assert_eq!(found.as_deref(), expected.map(str::as_bytes), "{text}");
            let digest = found.map(|plain| Digest::of(&plain));
            assert_eq!(digest_with_plain_numbers(text.as_bytes()), digest, "{text}");
        }
    }

    #[test]
    fn values_that_differ_in_the_spelling_of_numbers_alone_become_one() {
        let cases = [
            (r#"{"a":[5.0,"5.0",-0.0],"b":1e2}"#, Some(r#"{"a":[5,"5.0",0],"b":100}"#)),
            (r#"[77.50]"#, Some("[77.5]")),
            (r#"{"a":[5,-7,77.5,1e+400,null,true]}"#, None),
            (r#""5.0""#, None),
        ];
        for (text, expected) in cases {
            let found = text_with_plain_numbers(canonical(&parse_str(text).unwrap()).as_bytes());
            assert_eq!(found.as_deref(), expected.map(str::as_bytes), "{text}");
        }
    }
}
