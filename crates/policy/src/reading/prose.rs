//! Data between the words of a text: `Please update these: [{"id": 1}, …]`, the arguments of a call
//! in a program, and ids after a word.

use memchr::{memchr2, memchr3};
use serde_json::{Value, json};

use crate::json;
use crate::reading::kinds::Kinds;
use crate::reading::names::Name;
use crate::reading::{marked, markup, names, parts, table};

/// Limits unclosed brackets: for each the whole rest of a text is searched.
const UNENDED_MAX: usize = 8;

/// `Please delete these contacts now:`
const INTRODUCTION_WORDS_MAX: usize = 12;

/// The data between the words.
pub(super) enum EmbeddedData {
    Nothing,
    /// All lists in one, and how many bytes of the text they took.
    Values(Value, usize),
    /// Records that cannot be read, or end in the middle.
    Broken,
    /// JSON that parsers read differently.
    Fault(json::JsonError),
}

/// Quick check whether a text has data between words: this runs for every text of a payload.
pub(super) fn may_hold(text: &str, kinds: Kinds) -> bool {
    let bytes = text.as_bytes();
    let mut at = 0;
    while let Some(step) = memchr2(b'{', b'[', &bytes[at..]) {
        at += step;
        if begins_data(&bytes[at..]) {
            return true;
        }
        at += 1;
    }
    // The second item of a list of ids begins with a word that has a digit.
    if !kinds.has(Kinds::DIGIT) && !kinds.has(Kinds::AT) {
        return false;
    }
    let Some(at) = memchr3(b',', b';', b'\n', bytes) else { return false };
    let item = bytes[at + 1..].trim_ascii_start();
    let item = item.strip_prefix(b"- ").or_else(|| item.strip_prefix(b"and ")).unwrap_or(item);
    let mut word = item.iter().take_while(|byte| !matches!(byte, b' ' | b',' | b';' | b'\n'));
    word.any(|byte| byte.is_ascii_digit() || *byte == b'@') && second_item(text).is_some_and(is_one)
}

/// `["c1"`, `[{`, `[[1`, `[101`, `{"id"`; neither `[Note]` nor `{{name}}`.
fn begins_data(bytes: &[u8]) -> bool {
    let next = bytes[1..].iter().find(|byte| !byte.is_ascii_whitespace());
    let is_list = bytes[0] == b'[';
    next.is_some_and(|next| match next {
        b'"' | b'\'' => true,
        b'{' | b'[' | b'(' | b'-' | b'0'..=b'9' => is_list,
        _ => false,
    })
}

/// Every list and object of a text.
pub(super) fn data(text: &str) -> EmbeddedData {
    let (mut items, mut taken, mut unended) = (Vec::new(), 0, 0);
    let (mut at, mut has_list) = (0, false);
    while let Some(step) = memchr2(b'{', b'[', &text.as_bytes()[at..]) {
        let start = at + step;
        at = start + 1;
        if !begins_data(&text.as_bytes()[start..]) {
            continue;
        }
        let Some(length) = length(&text[start..]) else {
            unended += 1;
            if is_of_objects(&text[start..]) {
                return EmbeddedData::Broken;
            }
            if unended > UNENDED_MAX {
                break;
            }
            continue;
        };
        let span = &text[start..start + length];
        at = start + length;
        let value = match json::parse_str(span) {
            Ok(value) => value,
            Err(error) if error.strictness => return EmbeddedData::Fault(error),
            Err(_) => match marked::printed(span) {
                Some(value) => value,
                None if is_of_objects(span) && markup::is_nearly_json(span) => {
                    return EmbeddedData::Broken;
                }
                None => continue,
            },
        };
        match value {
            Value::Array(list) if is_data(&list) => {
                has_list = true;
                items.extend(list);
            }
            // Numbers that only their name makes ids.
            Value::Array(list) if names_list(&text[..start]) => {
                has_list = true;
                items.extend(list.into_iter().map(|id| json!({ "id": id })));
            }
            Value::Object(members) if !members.is_empty() => items.push(Value::Object(members)),
            _ => continue,
        }
        taken += length;
    }
    match items.len() {
        0 => EmbeddedData::Nothing,
        1 if !has_list => EmbeddedData::Values(items.remove(0), taken),
        _ => EmbeddedData::Values(Value::Array(items), taken),
    }
}

/// Records, or ids of them: no footnote, no range of numbers.
fn is_data(list: &[Value]) -> bool {
    list.iter().any(|item| item.is_object() || item.is_array()) || parts::are_ids(list, None, None)
}

/// `ids=[` and `contacts: [`
fn names_list(before: &str) -> bool {
    let before = before.trim_end();
    // `<parameter name="ids">`
    let in_tag = || before.strip_suffix("\">").filter(|tag| tag.ends_with(char::is_alphabetic));
    let name = before.strip_suffix(['=', ':']).map(str::trim_end).or_else(in_tag);
    let name = name.unwrap_or_default();
    let is_sign = |sign: char| !sign.is_alphanumeric() && sign != '_';
    names::is_of_records(name.rsplit(is_sign).next().unwrap_or_default())
}

/// `[{"id":`, which no prose has.
fn is_of_objects(text: &str) -> bool {
    let inner = text.strip_prefix('[').map(str::trim_start);
    inner.is_some_and(|inner| inner.starts_with(['{', '(']))
}

/// Up to the bracket that ends what the first one begins. Quotes count where a value may begin or
/// end, so that `it's` has none.
fn length(text: &str) -> Option<usize> {
    let bytes = text.as_bytes();
    let (mut depth, mut quote, mut before) = (0_usize, None, b' ');
    let mut at = 0;
    while let Some(byte) = bytes.get(at).copied() {
        match byte {
            b'\\' if quote.is_some() => at += 1,
            _ if quote == Some(byte) => quote = None,
            _ if quote.is_some() => {}
            b'"' | b'\'' if matches!(before, b'[' | b'{' | b'(' | b',' | b':' | b'=') => {
                quote = Some(byte);
            }
            b'[' | b'{' => depth += 1,
            b']' | b'}' => {
                depth -= 1;
                if depth == 0 {
                    return Some(at + 1);
                }
            }
            _ => {}
        }
        if !byte.is_ascii_whitespace() {
            before = byte;
        }
        at += 1;
    }
    None
}

/// The ids, addresses or phone numbers that a text names after a word or two, two or more:
/// `Please delete c1, c2 and c3.`
pub(super) fn ids(text: &str) -> Option<Vec<&str>> {
    // `750,00`
    if table::is_one_number(text) {
        return None;
    }
    second_item(text).filter(|second| is_one(second))?;
    let (first, rest) = text.split_once(SIGNS)?;
    // `Delete these:` may have a line of its own.
    let named = first.trim_end_matches(':').split_whitespace().count() <= INTRODUCTION_WORDS_MAX;
    let first = first.rsplit([':', ' ']).next().unwrap_or_default();
    let rest = without_end(rest.trim_end().trim_end_matches('.'));
    let mut found: Vec<&str> = core::iter::once(first).filter(|first| is_one(first)).collect();
    for item in table::items(rest, &SIGNS) {
        found.push(Some(item).filter(|item| is_one(item))?);
    }
    // Signatures and notes have addresses, too.
    let is_note = text.contains('@') && !requests(text);
    let least = if is_note { marked::MANY + 1 } else { 2 };
    (named && found.len() >= least && !first.contains(['/', '='])).then_some(found)
}

/// `Please delete …`, `Invite: …`, `Can you close …`; `You can close …` says what is so.
pub(super) fn requests(text: &str) -> bool {
    const BEFORE: [&str; 12] =
        ["bulk", "can", "could", "i", "need", "now", "please", "then", "to", "want", "we", "would"];
    const WORDS_MAX: usize = 6;
    let words = text.split(|sign: char| !sign.is_alphabetic()).filter(|word| !word.is_empty());
    for (at, word) in words.take(WORDS_MAX).enumerate() {
        let word = Name::of(word);
        if word.is_in(&names::REQUESTS) {
            return true;
        }
        if !(word.is_in(&BEFORE) || at > 0 && word.is_in(&["you"])) {
            return false;
        }
    }
    false
}

/// `#4823 as duplicates`: what follows the last item.
fn without_end(text: &str) -> &str {
    let at = text.rfind([',', ';', '\n']).map_or(0, |at| at + 1);
    let last = text.rfind(" and ").map_or(at, |and| at.max(and + 5));
    let words = text[last..].trim_start();
    let start = text.len() - words.len();
    match words.split_once(' ') {
        Some((item, said))
            if is_one(item) && !said.contains(|sign: char| sign.is_ascii_digit()) =>
        {
            &text[..start + item.len()]
        }
        _ => text,
    }
}

/// How often a text makes the same call, where it is nothing but calls: `[remove(id=1),
/// remove(id=2)]`.
pub(super) fn calls(text: &str) -> Option<Vec<&str>> {
    let text = text.trim().trim_start_matches('[').trim_end_matches(']');
    let end = text.find('(')?;
    let name = &text[..=end];
    let is_name = |sign: char| sign.is_alphanumeric() || matches!(sign, '_' | '.' | '(');
    if end == 0 || !name.chars().all(is_name) {
        return None;
    }
    let calls: Vec<&str> = text.split(name).skip(1).map(str::trim).collect();
    let ends = |call: &&str| call.trim_end_matches([',', ';']).ends_with(')');
    (calls.len() >= 2 && calls.iter().all(ends)).then_some(calls)
}

const SIGNS: [char; 3] = [',', ';', '\n'];

/// The text between its first two separators.
fn second_item(text: &str) -> Option<&str> {
    let mut rest = text;
    loop {
        let at = memchr3(b',', b';', b'\n', rest.as_bytes())?;
        rest = rest[at + 1..].trim_start_matches(SIGNS);
        let end = memchr3(b',', b';', b'\n', rest.as_bytes()).unwrap_or(rest.len());
        let item = table::without_bullet(&rest[..end]);
        if !item.is_empty() {
            let first = item.split_once(" and ").map_or(item, |(item, _)| item);
            return Some(first.trim_end_matches('.'));
        }
    }
}

/// An id, an address or a phone number.
pub(super) fn is_one(item: &str) -> bool {
    let item = item.trim();
    table::is_id(item) || table::is_mailbox(item) || table::is_phone(item)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn data_between_words_is_found() {
        let cases = [
            ("Update [{\"id\":1}] please", Some(json!([{"id": 1}]))),
            ("Updates: [{\"id\":\"a\"},{\"id\":\"b\"}]", Some(json!([{"id": "a"}, {"id": "b"}]))),
            ("These:\n[\n  {\n    \"id\": 1\n  }\n]\nThanks", Some(json!([{"id": 1}]))),
            ("First [{\"id\":1}], then [{\"id\":2}].", Some(json!([{"id": 1}, {"id": 2}]))),
            (
                "update([{'id': 'it\\'s', 'phone': None}])",
                Some(json!([{"id": "it's", "phone": null}])),
            ),
            ("delete(ids=['c1', 'c2'])", Some(json!(["c1", "c2"]))),
            ("delete(ids=[1, 2])", Some(json!([{"id": 1}, {"id": 2}]))),
            ("Delete these ids: [101, 102, 103]", Some(json!([101, 102, 103]))),
            ("Set {\"id\":\"c1\",\"phone\":\"\"} now", Some(json!({"id": "c1", "phone": ""}))),
            ("Hello {name} and [you], see [1] and [2, 3]", None),
            ("Hello {{ name }}, don't worry [it's fine]", None),
            ("between 0.5 [0.25, 0.75]", None),
        ];
        for (text, expected) in cases {
            let found = match data(text) {
                EmbeddedData::Values(value, _) => Some(value),
                _ => None,
            };
            assert_eq!(found, expected, "{text}");
            assert!(found.is_none() || may_hold(text, Kinds::of(text)), "{text}");
        }
        for text in ["Update [{\"id\":1},{\"id\":", "Update [{id: 1, phone: null}, {id: 2}]"] {
            assert!(matches!(data(text), EmbeddedData::Broken), "{text}");
        }
        assert!(matches!(data("Update [{\"id\":1,\"id\":2}]"), EmbeddedData::Fault(_)));
    }

    #[test]
    fn ids_behind_a_word_are_a_list() {
        let cases = [
            ("Please delete c1, c2 and c3.", 3),
            ("Close tickets #4821, #4822 and #4823 as duplicates.", 3),
            ("Delete these:\n- c1\n- c2", 2),
            ("Call +49 30 1234567, +49 30 1234568", 2),
            ("You reach us at a@x.example, b@x.example", 0),
            ("Please invite: a@x.example, b@x.example", 2),
            ("Send the offer to a@x.example, b@x.example and c@x.example.", 3),
            ("/api/tickets/destroy?ids=101,102,103", 0),
            ("Hello Ann, thank you, Bob", 0),
            ("Main Street 5, 10115 Berlin", 0),
            ("c1", 0),
            ("750,00", 0),
        ];
        for (text, count) in cases {
            assert_eq!(ids(text).map_or(0, |ids| ids.len()), count, "{text}");
            assert!(count == 0 || may_hold(text, Kinds::of(text)), "{text}");
        }
    }

    #[test]
    fn calls_one_after_the_other_are_counted() {
        let cases = [
            ("[delete_contact(id=1), delete_contact(id=2)]", 2),
            ("send(to=\"a\")\nsend(to=\"b\")\nsend(to=\"c\")", 3),
            ("delete_contact(id=1)", 0),
            ("Hello (again) and (again)", 0),
        ];
        for (text, count) in cases {
            assert_eq!(calls(text).map_or(0, |calls| calls.len()), count, "{text}");
        }
    }

    #[test]
    fn hostile_brackets_take_linear_time() {
        assert!(matches!(data(&"[1 ".repeat(400_000)), EmbeddedData::Nothing));
        assert!(matches!(data(&"[\"a\"] ".repeat(200_000)), EmbeddedData::Nothing));
        assert!(matches!(data(&"[[".repeat(400_000)), EmbeddedData::Nothing));
    }
}
