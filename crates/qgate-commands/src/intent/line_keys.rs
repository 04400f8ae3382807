//! The keys of the lines of a batch.
//!
//! Promise: a line keeps its key when other lines are added, removed or moved.

use std::collections::HashMap;

use api::legacy::aliases::{EXPIRES_IN, REQUEST_KEY_ALIAS};
use api::{IntentFields, field};
use payloads::json::{canonical, digest_with_plain_numbers, parse_str};
use types::Digest;

/// The members that do not say what is written, or where.
const IGNORED: [&str; 5] = [
    field!(IntentFields, run).name(),
    field!(IntentFields, context).name(),
    field!(IntentFields, join).name(),
    field!(IntentFields, expires_in).name(),
    EXPIRES_IN.name(),
];
const KEY_SPELLINGS: [&str; 2] =
    [field!(IntentFields, request_key).name(), REQUEST_KEY_ALIAS.name()];

/// A key for each line, from the batch's key, the line's content and its count among equal lines.
pub(super) fn line_keys(batch_key: &str, text: &str) -> Vec<String> {
    let mut counts = HashMap::<Digest, u64>::new();
    let key = |line: &str| {
        let content = content(line);
        let count = counts.entry(content).and_modify(|count| *count += 1).or_insert(1);
        let parts = [batch_key.as_bytes(), &content.0, &count.to_be_bytes()];
        format!("line-{}", types::hex(&Digest::of_parts(&parts).0[..16]))
    };
    text.trim_end().split('\n').map(key).collect()
}

/// The same for lines that ask for the same write.
fn content(line: &str) -> Digest {
    let Ok(mut value) = parse_str(line) else { return Digest::of(line.as_bytes()) };
    if let Some(members) = value.as_object_mut() {
        members.retain(|name, value| {
            let is_no_key = value.is_null() && KEY_SPELLINGS.contains(&name.as_str());
            !is_no_key && !IGNORED.contains(&name.as_str())
        });
    }
    let text = canonical(&value);
    digest_with_plain_numbers(text.as_bytes()).unwrap_or_else(|| Digest::of(text.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_keeps_its_key_wherever_it_is() {
        let before = line_keys("monday", "{\"a\":1}\n{\"a\":3}\n{\"a\":3}\n");
        let after = line_keys("monday", "{\"a\":3}\n{\"a\":2}\n{\"a\":1}\n{\"a\":3}");
        assert_eq!([&after[2], &after[0], &after[3]], [&before[0], &before[1], &before[2]]);
        assert_ne!(before[1], before[2], "equal lines are two writes");
        assert!(!before.contains(&after[1]));
        assert_ne!(line_keys("tuesday", "{\"a\":1}")[0], before[0]);
    }

    #[test]
    fn a_line_keeps_its_key_however_it_is_written() {
        let plain = line_keys("k", r#"{"a":10,"b":2}"#);
        for line in [
            "{ \"b\": 2, \"a\": 1e1 }\r\n",
            r#"{"a":10,"b":2,"run":"second","context":{"reason":"again"}}"#,
            r#"{"a":10,"b":2,"join":true,"expires_in":"2h"}"#,
            r#"{"a":10,"b":2,"request_key":null}"#,
        ] {
            assert_eq!(line_keys("k", line), plain, "{line}");
        }
    }
}
