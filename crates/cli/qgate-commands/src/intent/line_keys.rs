//! The keys of the lines of a batch.
//!
//! Promise: a line keeps its key when other lines are added, removed or moved.

use std::collections::HashMap;

use api::legacy::aliases::{DESTINATION, OF_SUBMITS};
use api::{IntentFields, SubmitRequest, field};
use payloads::json::{canonical, digest_with_plain_numbers, parse_str};
use serde_json::{Map, Value};
use types::Digest;

const RESOURCE: &str = field!(IntentFields, resource).name();
/// The members that say what is written and where, and the line's own keys. A line that changes in
/// any other keeps its key, so the gate refuses it instead of writing again.
const CONTENT: [&str; 8] = [
    RESOURCE,
    field!(IntentFields, action).name(),
    field!(IntentFields, trigger).name(),
    field!(SubmitRequest, payload).name(),
    field!(IntentFields, metadata).name(),
    field!(IntentFields, on_behalf_of).name(),
    field!(IntentFields, idempotency_key).name(),
    field!(IntentFields, request_key).name(),
];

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
    let Ok(Value::Object(members)) = parse_str(line) else { return Digest::of(line.as_bytes()) };
    let is_empty = |value: &Value| value.is_null() || value.as_object().is_some_and(Map::is_empty);
    let members = members.into_iter().filter(|(_, value)| !is_empty(value));
    let content = members.filter_map(|(name, value)| Some((content_name(&name)?.into(), value)));
    let text = canonical(&Value::Object(content.collect()));
    digest_with_plain_numbers(text.as_bytes()).unwrap_or_else(|| Digest::of(text.as_bytes()))
}

/// The usual name of a member in any of its spellings, if it is content.
fn content_name(name: &str) -> Option<&'static str> {
    let usual =
        OF_SUBMITS.iter().find(|(_, alias)| *alias == name).map_or(name, |(usual, _)| usual);
    let usual = if usual == DESTINATION.name() { RESOURCE } else { usual };
    CONTENT.into_iter().find(|content| *content == usual)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The keys of lines with these payloads.
    fn keys(batch_key: &str, payloads: &[u32]) -> Vec<String> {
        let lines: Vec<_> = payloads.iter().map(|one| format!("{{\"payload\":{one}}}")).collect();
        line_keys(batch_key, &lines.join("\n"))
    }

    #[test]
    fn a_line_keeps_its_key_wherever_it_is() {
        let (before, after) = (keys("monday", &[1, 3, 3]), keys("monday", &[3, 2, 1, 3]));
        assert_eq!([&after[2], &after[0], &after[3]], [&before[0], &before[1], &before[2]]);
        assert_ne!(before[1], before[2], "equal lines are two writes");
        assert!(!before.contains(&after[1]));
        assert_ne!(keys("tuesday", &[1])[0], before[0]);
    }

    #[test]
    fn only_what_is_written_and_where_changes_the_key_of_a_line() {
        let plain = line_keys("k", r#"{"resource":"r","payload":10}"#);
        for (line, is_same) in [
            ("{ \"payload\": 1e1, \"destination\": \"r\" }\r\n", true),
            (r#"{"resource":"r","payload":10,"run":"second","context":{"reason":"again"}}"#, true),
            (r#"{"resource":"r","payload":10,"join":true,"exported_at":"today"}"#, true),
            (r#"{"resource":"r","payload":10,"metadata":{},"request_key":null}"#, true),
            (r#"{"resource":"s","payload":10}"#, false),
            (r#"{"resource":"r","payload":10,"metadata":{"tenant":"a"}}"#, false),
            (r#"{"resource":"r","payload":10,"onBehalfOf":"ann"}"#, false),
        ] {
            assert_eq!(line_keys("k", line) == plain, is_same, "{line}");
        }
    }
}
