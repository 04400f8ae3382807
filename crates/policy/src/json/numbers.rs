//! Numbers in their canonical spelling.
//!
//! Programs write one number in several ways: data frames `5.0` for 5, others `1e2` for 100. Where
//! two requests are compared, and where a count is read, those are the same.

use serde_json::{Number, Value};

use crate::text::decimal::Decimal;

/// The canonical spelling of a number: `5` for `5.0`, `77.5` for `77.50`, `100` for `1e2`. `None`
/// for what is no number.
#[must_use]
pub fn plain_number(text: &str) -> Option<String> {
    Decimal::parse(text).map(|number| number.text())
}

/// The value with every number in its canonical spelling; `None` if all of them are.
#[must_use]
pub fn with_plain_numbers(value: &Value) -> Option<Value> {
    (!is_plain(value)).then(|| plain(value))
}

/// Whether two texts of JSON differ at most in the spelling of numbers. It stops at the first other
/// difference, and parses nothing.
#[must_use]
pub fn are_equal_texts(mut one: &[u8], mut other: &[u8]) -> bool {
    let number = |text: &[u8]| {
        let digits = text.iter().take_while(|byte| b"0123456789+-.eE".contains(byte)).count();
        (digits, str::from_utf8(&text[..digits]).ok().and_then(Decimal::parse))
    };
    let mut in_string = false;
    while let Some(first) = one.first() {
        let step = if in_string && *first == b'\\' { one.len().min(2) } else { 1 };
        if !in_string && matches!(first, b'0'..=b'9' | b'-') {
            let ((length, value), (other_length, other_value)) = (number(one), number(other));
            if one[..length] != other[..other_length] && (value.is_none() || value != other_value) {
                return false;
            }
            (one, other) = (&one[length..], &other[other_length..]);
        } else if other.starts_with(&one[..step]) {
            in_string ^= *first == b'"';
            (one, other) = (&one[step..], &other[step..]);
        } else {
            return false;
        }
    }
    other.is_empty()
}

fn is_plain(value: &Value) -> bool {
    match value {
        Value::Number(number) => is_plain_number(number),
        Value::Array(items) => items.iter().all(is_plain),
        Value::Object(members) => members.values().all(is_plain),
        Value::Null | Value::Bool(_) | Value::String(_) => true,
    }
}

/// Most are digits alone, and already canonical.
fn is_plain_number(number: &Number) -> bool {
    let text = number.as_str();
    let digits = text.strip_prefix('-').unwrap_or(text);
    (digits.bytes().all(|byte| byte.is_ascii_digit()) && text != "-0")
        || plain_number(text).is_none_or(|plain| plain == text)
}

fn plain(value: &Value) -> Value {
    match value {
        Value::Number(number) => {
            let plain = plain_number(number.as_str()).and_then(|plain| plain.parse().ok());
            Value::Number(plain.unwrap_or_else(|| number.clone()))
        }
        Value::Array(items) => items.iter().map(plain).collect(),
        Value::Object(members) => {
            members.iter().map(|(name, value)| (name.clone(), plain(value))).collect()
        }
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json::{canonical, parse_str};

    #[test]
    fn texts_are_equal_but_for_the_spelling_of_numbers() {
        let cases = [
            (r#"{"a":[5,77.5],"b":"x"}"#, r#"{"a":[5.0,77.50],"b":"x"}"#, true),
            (r#"{"a\"":100}"#, r#"{"a\"":1e+2}"#, true),
            (r#"["5"]"#, r#"["5.0"]"#, false),
            (r#"["\"5"]"#, r#"["\"5.0"]"#, false),
            ("[5]", "[50]", false),
            ("[5]", "[5,5]", false),
            ("[5]", "[true]", false),
        ];
        for (one, other, expected) in cases {
            assert_eq!(are_equal_texts(one.as_bytes(), other.as_bytes()), expected, "{one}");
            assert_eq!(are_equal_texts(other.as_bytes(), one.as_bytes()), expected, "{other}");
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
            let found = with_plain_numbers(&parse_str(text).unwrap());
            assert_eq!(found.as_ref().map(canonical).as_deref(), expected, "{text}");
        }
    }
}
