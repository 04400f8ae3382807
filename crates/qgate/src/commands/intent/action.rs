//! What an intent would do, as the agent sent it.
//!
//! Invariant: where the payload is cut, its key fields are printed too, and the output says how
//! much is missing.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::terminal::output::{Output, harmless, is_cut};

/// The parts of a view that are also printed as text if they have several lines.
const TEXTS: [&str; 8] =
    ["statement", "command", "query", "content", "old", "new", "patch", "body"];

/// Prints the title and the payload. `all` is the command that shows everything.
pub(super) fn print(output: Output, body: &Value, all: &str) {
    if let Some(title) = body["title"].as_str() {
        output.say(&harmless(title));
    }
    let payload = &body["payload"];
    let fields = key_fields(body);
    if is_cut(payload) && !fields.is_empty() {
        output.text("key fields", &fields.join("\n"), all);
    }
    output.value("payload", Some(payload), all);
    let part = |role: &str| {
        let pointer = body["view"]["parts"][role].as_str()?;
        Some((pointer, payload.pointer(pointer)?.as_str()?))
    };
    for (pointer, text) in
        TEXTS.into_iter().filter_map(part).filter(|(_, text)| text.contains('\n'))
    {
        output.text(&harmless(&format!("payload{pointer}, line by line")), text, all);
    }
    if let Some((_, text)) = ["statement", "command", "query"].into_iter().find_map(part) {
        let words = destructive_words(text, &body["view"]["marks"]);
        if !words.is_empty() {
            let words = harmless(&Vec::from_iter(words).join(", "));
            output.say(&format!("\ndestructive words: {words}"));
        }
    }
    output.value("metadata", body.get("metadata"), all);
}

/// One key field of an intent, as `name = value`.
pub(crate) fn key_field(field: &Value) -> String {
    let text = |name: &str| field[name].as_str().unwrap_or_default();
    let value = if text("value").is_empty() { "\"\"" } else { text("value") };
    let rest = field["omitted_characters"].as_u64();
    let rest = rest.map(|count| format!(" ({count} more characters)")).unwrap_or_default();
    harmless(&format!("{} = {value}{rest}", text("name")))
}

fn key_fields(body: &Value) -> Vec<String> {
    body["key_fields"].as_array().into_iter().flatten().map(key_field).collect()
}

fn destructive_words(text: &str, marks: &Value) -> BTreeSet<String> {
    let units: Vec<u16> = text.encode_utf16().collect();
    let word = |mark: &Value| {
        let offset = |name: &str| usize::try_from(mark[name].as_u64()?).ok();
        Some(String::from_utf16_lossy(units.get(offset("start")?..offset("end")?)?))
    };
    let marks = marks.as_array().into_iter().flatten();
    marks.filter(|mark| mark["kind"] == "destructive").filter_map(word).collect()
}
