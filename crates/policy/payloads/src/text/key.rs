//! Keys: the canonical form in which dedup windows compare values.
//!
//! People, spreadsheets and programs write one value in several ways: `José` in two Unicode forms,
//! `5` and `5.0`, an e-mail address in upper case, a phone number with and without brackets, a
//! Salesforce id in its two lengths. Those are one key. What only resembles another value stays
//! apart unless the rule asks for more.
//! Invariant: the form is idempotent. So the text of one value is never the form of another, and a
//! window may be looked up by both.

use std::borrow::Cow;

use expression::composed;
use policy::rules::Normalize;
use serde_json::{Map, Number, Value};
use types::uuid::is_uuid_with_letters;
use unicode_normalization::UnicodeNormalization as _;

use super::decimal::Decimal;
use super::path::{is_blank, is_missing};
use super::{case, record_id};
use crate::json;

/// Digits of a phone number with its country code: no number has more (ITU-T E.164), and shorter
/// ones are extensions and amounts.
const PHONE_DIGITS: core::ops::RangeInclusive<usize> = 7..=15;

/// Bytes of a text that counts as a number: its canonical spelling has no exponent.
const NUMBER_BYTES_MAX: usize = 64;

/// True if the value cannot distinguish one thing from another: null, whitespace, and lists and
/// objects of those alone.
pub fn is_empty(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().all(is_empty),
        Value::Object(members) => members.values().all(is_empty),
        other => is_missing(other),
    }
}

/// The canonical form of a value. That of a number is the text of its digits.
pub fn canonical(value: &Value, asked: &[Normalize]) -> String {
    match value {
        Value::String(text) => ["s", &of_text(text, asked)].concat(),
        Value::Number(number) => format!("s{}", of_text(&of_number(number), asked)),
        other => format!("j{}", json::canonical(&inside(other, asked))),
    }
}

/// A [canonical] form with its UUIDs in one letter case; `None` if it has none. This is a separate
/// step because totals and windows of earlier releases are stored under the form without it.
pub fn with_uuid_case(form: &str, to_case: fn(&str) -> String) -> Option<String> {
    if let Some(text) = form.strip_prefix('s') {
        return is_uuid_with_letters(text).then(|| format!("s{}", to_case(text)));
    }
    let convert = |text: &str| if is_uuid_with_letters(text) { to_case(text) } else { text.into() };
    let pieces = || form.split('"');
    pieces().any(is_uuid_with_letters).then(|| pieces().map(convert).collect::<Vec<_>>().join("\""))
}

/// The same value with every text and number in it in canonical form.
fn inside(value: &Value, asked: &[Normalize]) -> Value {
    match value {
        Value::String(text) => {
            let text = of_text(text, asked);
            let number = is_number(&text).then(|| text.parse::<Number>().ok()).flatten();
            number.map_or_else(|| Value::String(text.into_owned()), Value::Number)
        }
        Value::Number(number) => {
            let written = of_number(number);
            written.parse().map_or_else(|_| value.clone(), Value::Number)
        }
        Value::Array(items) => items.iter().map(|item| inside(item, asked)).collect(),
        Value::Object(members) => {
            let members = members.iter().map(|(name, value)| (name.clone(), inside(value, asked)));
            Value::Object(members.collect::<Map<_, _>>())
        }
        Value::Null | Value::Bool(_) => value.clone(),
    }
}

fn of_number(number: &Number) -> String {
    let written = number.to_string();
    Decimal::parse(&written).map_or(written, |number| number.text())
}

fn of_text<'t>(text: &'t str, asked: &[Normalize]) -> Cow<'t, str> {
    let text = text.trim_matches(is_blank);
    let text = composed(Cow::Borrowed(text));
    if let Some(form) = known_form(&text, asked) {
        return Cow::Owned(form);
    }
    let text = if asked.contains(&Normalize::Trim) { single_blanks(text) } else { text };
    if asked.contains(&Normalize::Case) {
        return composed(Cow::Owned(case::folded(&text)));
    }
    text
}

/// A name, case-folded and trimmed, with single spaces inside.
pub(crate) fn name(text: &str) -> String {
    let text = composed(single_blanks(Cow::Borrowed(text.trim_matches(is_blank))));
    composed(Cow::Owned(case::folded(&text))).into_owned()
}

/// The canonical form of a text of a known kind: an e-mail address, a number, an id.
fn known_form(text: &str, asked: &[Normalize]) -> Option<String> {
    if text.contains('@') {
        let named = asked.contains(&Normalize::Email).then(|| address_in(text)).flatten();
        if let Some(address) = named.or_else(|| is_address(text).then_some(text)) {
            return Some(composed(Cow::Owned(case::folded(address))).into_owned());
        }
    }
    if (text.contains('.') || text == "-0") && is_number(text) {
        let number = Decimal::parse(text)?.text();
        // A whole number may be more, such as digits that were asked for.
        let whole = if number.contains('.') { None } else { known_form(&number, asked) };
        return Some(whole.unwrap_or(number));
    }
    let id = record_id::short(text);
    if let Some(id) = id.filter(|id| id.contains(|c: char| c.is_ascii_alphabetic())) {
        return Some(id.into());
    }
    let text = id.unwrap_or(text);
    let as_phone = asked.contains(&Normalize::Phone);
    if let Some(digits) = as_phone.then(|| phone(text)).flatten() {
        return Some(digits);
    }
    if let Some(digits) = text.strip_prefix('+').and_then(international) {
        return Some(format!("+{digits}"));
    }
    if asked.contains(&Normalize::Digits) {
        let digits: String = text.nfkc().filter(char::is_ascii_digit).collect();
        let number = as_phone.then(|| phone(&digits)).flatten();
        if !digits.is_empty() {
            return number.or(Some(digits));
        }
    }
    id.map(Into::into)
}

/// A number as JSON writes it, without an exponent: `007` and `1e5` are more often ids.
fn is_number(text: &str) -> bool {
    if text.len() > NUMBER_BYTES_MAX {
        return false;
    }
    let digits = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, "0"));
    let all_digits =
        |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
    all_digits(whole) && all_digits(fraction) && (whole.len() == 1 || !whole.starts_with('0'))
}

/// `name@host.example`, and nothing next to it.
fn is_address(text: &str) -> bool {
    let Some((name, host)) = text.split_once('@') else {
        return false;
    };
    let in_name = |letter: char| !is_blank(letter) && !r#"<>()[]{}",;:\/@"#.contains(letter);
    let in_host = |letter: char| {
        letter.is_ascii_alphanumeric() || letter == '-' || (!letter.is_ascii() && !is_blank(letter))
    };
    let labels = || host.split('.');
    !name.is_empty()
        && name.chars().all(in_name)
        && labels().count() > 1
        && labels().all(|label| !label.is_empty() && label.chars().all(in_host))
}

/// The one address in `Ann Lee <ann@x.example>` or `mailto:ann@x.example?subject=hello`.
fn address_in(text: &str) -> Option<&str> {
    let between = |letter: char| is_blank(letter) || r#"<>()[]{}",;:?"#.contains(letter);
    let mut addresses =
        text.split(between).map(|part| part.trim_matches('\'')).filter(|part| is_address(part));
    let first = addresses.next()?;
    addresses.all(|other| other == first).then_some(first)
}

/// The digits of a phone number in any spelling, without the `+` or `00` before a country code.
fn phone(text: &str) -> Option<String> {
    let plain: String = text.nfkc().collect();
    let number = match plain.split_at_checked(4) {
        Some((scheme, number)) if scheme.eq_ignore_ascii_case("tel:") => number.trim(),
        _ => plain.as_str(),
    };
    if let Some(number) = number.strip_prefix('+') {
        return international(number);
    }
    number.strip_prefix("00").and_then(from_abroad).or_else(|| dialled(number))
}

/// The digits after the `+` of `+1 (408) 555-1234`.
fn international(text: &str) -> Option<String> {
    // An amount with its sign, such as +1234567.89, is no phone number.
    let is_amount = text.split_once('.').is_some_and(|(whole, fraction)| {
        whole.len() > 3 && fraction.len() < 4 && fraction.bytes().all(|b| b.is_ascii_digit())
    });
    if is_amount { None } else { from_abroad(text) }
}

/// The digits from the country code on; a `(0)` is dialled inside the country alone.
fn from_abroad(text: &str) -> Option<String> {
    dialled(&text.replacen("(0)", "", 1)).filter(|digits| !digits.starts_with('0'))
}

fn dialled(text: &str) -> Option<String> {
    let mut digits = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '0'..='9' => digits.push(letter),
            '-' | '(' | ')' | '.' | '/' | '‐'..='―' => {}
            _ if is_blank(letter) => {}
            _ => return None,
        }
    }
    PHONE_DIGITS.contains(&digits.len()).then_some(digits)
}

/// The text with each run of whitespace as one space.
fn single_blanks(text: Cow<'_, str>) -> Cow<'_, str> {
    let words: Vec<&str> = text.split_whitespace().collect();
    let joined = words.join(" ");
    if joined == text { text } else { Cow::Owned(joined) }
}

#[cfg(test)]
mod tests {
    use Normalize::{Case, Digits, Email, Phone, Trim};
    use proptest::prelude::*;

    use super::*;

    fn form(json: &str, asked: &[Normalize]) -> String {
        canonical(&json::parse_str(json).unwrap(), asked)
    }

    /// Values that are one key, and one next to them that is another.
    #[test]
    #[rustfmt::skip]
    fn spellings_of_one_value_are_one_key() {
        let cases: &[(&[Normalize], &[&str], &str)] = &[
            (&[], &[r#""José""#, r#""Jose\u0301""#, r#""\u00a0José \u200b""#], r#""Jose""#),
            (&[], &["77.5", "77.50", "7.75e1", r#""77.50""#, r#"" 77.5""#], "77.51"),
            (&[], &["5", "5.0", r#""5""#, r#""5.0""#], r#""05""#),
            (&[], &["0", "-0", "-0.0", r#""-0""#], "0.1"),
            (&[], &[r#""Ann@X.example""#, r#""ann@x.example ""#], r#""ann@y.example""#),
            (&[], &[r#""JOSÉ@x.example""#, r#""jose\u0301@X.EXAMPLE""#], r#""jose@x.example""#),
            (&[], &[r#""+1 (408) 555-1234""#, r#""+14085551234""#, r#""+1.4085551234""#],
             r#""4085551234""#),
            (&[], &[r#""+44 (0)20 7946 0958""#, r#""+44 20 7946 0958""#], r#""+44 20 7946 0959""#),
            (&[], &[r#""0031N00001abcDEQAY""#, r#""0031N00001abcDE""#], r#""0031N00001abcDe""#),
            (&[], &[r#"[5.0, {"a": "x "}]"#, r#"["5", {"a": "x"}]"#], r#"[5, {"a": "y"}]"#),
            (&[], &["123456789012345678"], "123456789012345679"),
            (&[], &[r#""123456789012345678""#], r#""123456789012345679""#),
            (&[], &[r#""Ann""#], r#""ann""#),
            (&[], &[r#""a  b""#], r#""a b""#),
            (&[], &[r#""+1234567.89""#], r#""+12345678.9""#),
            (&[], &[r#""git@github.com:Org/a""#], r#""git@github.com:org/a""#),
            (&[], &["true"], r#""true""#),
            (&[Trim], &[r#""Ann  Lee""#, r#""Ann\u00a0Lee\n""#], r#""ann lee""#),
            (&[Case], &[r#""STRASSE""#, r#""straße""#], r#""strase""#),
            (&[Case], &[r#""ΟΔΟΣ""#, r#""οδος""#], r#""οδο""#),
            (&[Case], &[r#""0031N00001abcDEQAY""#, r#""0031N00001abcDE""#], r#""0031N00001ABCde""#),
            (&[Email], &[r#""Ann Lee <Ann@x.example>""#, r#""mailto:ann@x.example?subject=a""#,
                         r#""ann@x.example""#], r#""ann@x.example, bob@x.example""#),
            (&[Phone], &[r#""+1 (408) 555-1234""#, r#""001 408 555 1234""#, r#""tel:+14085551234""#,
                         r#""1-408-555-1234""#, "14085551234"], r#""408-555-1234""#),
            (&[Digits], &[r#""No. 12-34""#, r#""1234""#, "1234", r#""１２３４""#], r#""12345""#),
            (&[Digits], &[r#""none""#], r#""nine""#),
            (&[Digits], &[r#""-1.0""#, r#""-1""#, "-1.0", "-1"], "-1.5"),
            (&[Digits, Phone, Email], &[r#""a1@x.example""#, r#""A1@x.example""#], "1"),
        ];
        for (asked, same, other) in cases {
            let forms: Vec<String> = same.iter().map(|value| form(value, asked)).collect();
            assert!(forms.iter().all(|found| *found == forms[0]), "{same:?} {forms:?}");
            assert_ne!(form(other, asked), forms[0], "{other} {asked:?}");
        }
    }

    #[test]
    fn a_name_has_one_form() {
        for spelling in ["JOSÉ Lee", " Jose\u{301}  lee\u{a0}", "josé\u{3000}LEE\u{200b}"] {
            assert_eq!(name(spelling), "josé lee", "{spelling:?}");
        }
        assert_ne!(name("Jose Lee"), name("José Lee"));
    }

    #[test]
    fn what_says_nothing_is_no_value() {
        let empty =
            ["null", r#""""#, r#"" \t\u3000\u200b\u2800""#, "[]", "{}", r#"[" ", {"a": null}]"#];
        for json in empty {
            assert!(is_empty(&json::parse_str(json).unwrap()), "{json}");
        }
        for json in ["0", "false", r#""-""#, r#"["", 0]"#] {
            assert!(!is_empty(&json::parse_str(json).unwrap()), "{json}");
        }
    }

    fn asked() -> impl Strategy<Value = Vec<Normalize>> {
        proptest::sample::subsequence(vec![Trim, Case, Email, Phone, Digits], 0..=5)
    }

    fn text() -> impl Strategy<Value = String> {
        prop_oneof![
            any::<String>(),
            "[-+ .()0-9]{0,18}",
            "[0-9]{5}00[0-9A-Za-z]{8}[A-Z0-5]{0,3}",
            "[ A-Zaéßİς<>@.,]{0,12}",
        ]
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(4_000))]

        #[test]
        fn the_form_of_a_form_is_itself(text in text(), asked in asked()) {
            let once = of_text(&text, &asked).into_owned();
            prop_assert_eq!(of_text(&once, &asked), once.as_str(), "{:?} {:?}", text, asked);
            let list = inside(&Value::from(vec![text]), &asked);
            prop_assert_eq!(inside(&list, &asked), list);
        }
    }
}
