//! JSON and Python literals between the words of a text: `Please update these: [{"id": 1}, …]`.

use memchr::memchr2;
use serde_json::Value;

use crate::json;
use crate::reading::markup;

/// Limits unclosed brackets: for each the whole rest of a text is searched.
const UNENDED_MAX: usize = 8;

/// The data between the words.
pub(super) enum EmbeddedData {
    Nothing,
    /// All lists in one, and the text around them.
    Values(Value, String),
    /// Records that cannot be read, or end in the middle.
    Broken,
    /// JSON that parsers read differently.
    Fault(json::JsonError),
}

/// Quick check whether a text has data between words: this runs for every text of a payload.
pub(super) fn may_hold(text: &str) -> bool {
    memchr::memchr2_iter(b'{', b'[', text.as_bytes()).any(|at| begins_data(&text.as_bytes()[at..]))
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
    let (mut items, mut around, mut unended) = (Vec::new(), String::new(), 0);
    let (mut at, mut copied, mut has_list) = (0, 0, false);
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
            Err(_) => match printed(span) {
                Some(value) => value,
                None if is_of_objects(span) && markup::is_nearly_json(span) => {
                    return EmbeddedData::Broken;
                }
                None => continue,
            },
        };
        match value {
            // One or two numbers are a footnote or an interval.
            Value::Array(list) if list.len() > 2 || !list.iter().all(Value::is_number) => {
                has_list = true;
                items.extend(list);
            }
            Value::Object(members) if !members.is_empty() => items.push(Value::Object(members)),
            _ => continue,
        }
        around.push_str(&text[copied..start]);
        copied = at;
    }
    around.push_str(&text[copied..]);
    match items.len() {
        0 => EmbeddedData::Nothing,
        1 if !has_list => EmbeddedData::Values(items.remove(0), around),
        _ => EmbeddedData::Values(Value::Array(items), around),
    }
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

/// Data in a Python literal: `{'id': 1, 'phone': None}`. `None` for any other text.
pub(super) fn printed(text: &str) -> Option<Value> {
    if !text.starts_with(['{', '[', '(']) || !text.contains('\'') {
        return None;
    }
    let mut json = String::with_capacity(text.len());
    let mut signs = text.chars().peekable();
    while let Some(sign) = signs.next() {
        match sign {
            '\'' | '"' => {
                let mut inside = String::new();
                loop {
                    match signs.next()? {
                        '\\' => match signs.next()? {
                            'n' => inside.push('\n'),
                            't' => inside.push('\t'),
                            'r' => inside.push('\r'),
                            quoted @ ('\'' | '"' | '\\') => inside.push(quoted),
                            _ => return None,
                        },
                        end if end == sign => break,
                        other => inside.push(other),
                    }
                }
                json.push_str(&Value::from(inside).to_string());
            }
            '(' => json.push('['),
            ')' => json.push(']'),
            letter if letter.is_alphabetic() => {
                let mut word = String::from(letter);
                while let Some(next) = signs.next_if(|sign| sign.is_alphanumeric()) {
                    word.push(next);
                }
                json.push_str(match word.as_str() {
                    "None" => "null",
                    "True" => "true",
                    "False" => "false",
                    "e" | "E" => "e",
                    _ => return None,
                });
            }
            other => json.push(other),
        }
    }
    json::parse_str(&json).ok()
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
            ("delete(ids=[1, 2])", None),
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
            assert!(found.is_none() || may_hold(text), "{text}");
        }
        for text in ["Update [{\"id\":1},{\"id\":", "Update [{id: 1, phone: null}, {id: 2}]"] {
            assert!(matches!(data(text), EmbeddedData::Broken), "{text}");
        }
        assert!(matches!(data("Update [{\"id\":1,\"id\":2}]"), EmbeddedData::Fault(_)));
    }

    #[test]
    fn hostile_brackets_take_linear_time() {
        assert!(matches!(data(&"[1 ".repeat(400_000)), EmbeddedData::Nothing));
        assert!(matches!(data(&"[\"a\"] ".repeat(200_000)), EmbeddedData::Values(..)));
        assert!(matches!(data(&"[[".repeat(400_000)), EmbeddedData::Nothing));
    }
}
