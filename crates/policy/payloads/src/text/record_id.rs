//! Ids of Salesforce records, which have 15 or 18 characters.
//!
//! The short form is case-sensitive. The long form adds a checksum of three characters, one for
//! each five, that says which of them are upper case: as bits, the first character lowest, they are
//! the checksum character's index in `A` to `Z` and `0` to `5`.
//! Invariant: of two numbers that differ in their last digits none is mistaken for a long id.

const SHORT: usize = 15;
const LONG: usize = 18;

/// The short form, if the text is such an id.
pub(crate) fn short(text: &str) -> Option<&str> {
    if !matches!(text.len(), SHORT | LONG) || !text.bytes().all(|b| b.is_ascii_alphanumeric()) {
        return None;
    }
    let (id, signs) = text.split_at(SHORT);
    let usual = is_usual(id.as_bytes());
    if signs.is_empty() {
        return usual.then_some(id);
    }
    let mut fives = id.as_bytes().chunks(5).zip(signs.bytes());
    let begins = !id.starts_with(|first: char| first.is_ascii_uppercase());
    (begins && fives.all(|(five, sign)| tells_capitals(five, sign, usual))).then_some(id)
}

/// The usual structure of an id: key prefix of the object, server, zeros, counter. A prefix begins
/// with a digit, that of a custom object with a lower-case letter and a digit.
fn is_usual(id: &[u8]) -> bool {
    let kind = id[0].is_ascii_digit() || (id[0].is_ascii_lowercase() && id[1].is_ascii_digit());
    kind && id[5..7] == *b"00" && id.iter().any(u8::is_ascii_alphabetic)
}

/// True if the checksum character matches the case of each letter. Digits have no case: where the
/// id looks like one by itself, their bits in a letter are ignored.
fn tells_capitals(five: &[u8], sign: u8, usual: bool) -> bool {
    let place = match sign {
        b'A'..=b'Z' => sign - b'A',
        b'0'..=b'5' => sign - b'0' + 26,
        _ => return false,
    };
    let lenient = usual && sign.is_ascii_uppercase();
    five.iter().enumerate().all(|(at, character)| {
        let said = place >> at & 1 == 1;
        said == character.is_ascii_uppercase() || (lenient && character.is_ascii_digit())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_lengths_of_an_id_are_one_and_other_ids_are_none() {
        let ids = [
            ("70130000001tcyIAAQ", Some("70130000001tcyI")),
            ("a0D30000001n7PiEAI", Some("a0D30000001n7Pi")),
            ("003G000001SUbc4IAD", Some("003G000001SUbc4")),
            ("0012800000CXn0kAAD", Some("0012800000CXn0k")),
            ("001500001234567AAA", Some("001500001234567")),
            ("0031N0000001234QAU", Some("0031N0000001234")),
            ("0031N0000001234", Some("0031N0000001234")),
            // Another letter is upper case.
            ("0012800000CXn0kAAE", None),
            ("0031N0000001234AAA", None),
            ("0012800000cxn0kAAD", None),
            // Numbers, numbers with a currency, codes.
            ("123456789012345678", None),
            ("123456789012345012", None),
            ("001500001234567012", None),
            ("001500001234567", None),
            ("202612190000001EUR", None),
            ("ORDER2026000001AAB", None),
            ("0a1b2c3d4e5f607182", None),
            ("10OFFSUMMER2026", None),
            ("0031N00000012é34", None),
            ("", None),
        ];
        for (text, expected) in ids {
            assert_eq!(short(text), expected, "{text}");
        }
    }
}
