//! Writes JSON values as YAML that people can read and edit.
//!
//! YAML libraries write numbers through floats, which loses digits. Invariant: a number keeps its
//! digits, and text is quoted unless no reader could take it for anything else.

use std::fmt::Write as _;

use serde_json::Value;

/// The longest collection that is written on one line.
const FLOW_CHARS_MAX: usize = 72;

/// Words that some YAML readers take for a flag or for null.
const RESERVED: [&str; 11] =
    ["true", "false", "null", "yes", "no", "on", "off", "y", "n", "inf", "nan"];

/// A value in block style, ending in a newline.
pub(crate) fn document(value: &Value) -> String {
    lines(value).into_iter().map(|line| line + "\n").collect()
}

/// Text as a scalar of one line.
pub(crate) fn string(text: &str) -> String {
    let is_plain = text.starts_with(|first: char| first.is_ascii_alphabetic())
        && text.chars().all(|one| one.is_ascii_alphanumeric() || "_-.@/ ".contains(one))
        && !text.ends_with(' ')
        && !RESERVED.iter().any(|word| word.eq_ignore_ascii_case(text));
    if is_plain {
        return text.into();
    }
    let mut quoted = String::from('"');
    for character in text.chars() {
        match character {
            '"' | '\\' => quoted.extend(['\\', character]),
            '\n' => quoted.push_str("\\n"),
            ' '..='~' => quoted.push(character),
            _ if character.is_alphanumeric() => quoted.push(character),
            '\0'..='\u{ffff}' => _ = write!(quoted, "\\u{:04X}", u32::from(character)),
            _ => _ = write!(quoted, "\\U{:08X}", u32::from(character)),
        }
    }
    quoted + "\""
}

fn lines(value: &Value) -> Vec<String> {
    let mut all = Vec::new();
    match value {
        Value::Object(members) if !members.is_empty() => {
            for (key, member) in members {
                if let Some(text) = flow(member) {
                    all.push(format!("{}: {text}", string(key)));
                } else {
                    all.push(format!("{}:", string(key)));
                    all.extend(lines(member).into_iter().map(|line| format!("  {line}")));
                }
            }
        }
        Value::Array(items) if !items.is_empty() => {
            for item in items {
                let own = flow(item).map_or_else(|| lines(item), |text| vec![text]);
                let marks = std::iter::once("- ").chain(std::iter::repeat("  "));
                all.extend(marks.zip(own).map(|(mark, line)| format!("{mark}{line}")));
            }
        }
        _ => all.extend(flow(value)),
    }
    all
}

/// A value on one line; `None` for a collection that is too long for that.
fn flow(value: &Value) -> Option<String> {
    let text = match value {
        Value::String(text) => return Some(string(text)),
        Value::Array(items) => {
            format!("[{}]", items.iter().map(flow).collect::<Option<Vec<_>>>()?.join(", "))
        }
        Value::Object(members) if !members.is_empty() => {
            let member =
                |(key, value): (&String, _)| Some(format!("{}: {}", string(key), flow(value)?));
            format!("{{ {} }}", members.iter().map(member).collect::<Option<Vec<_>>>()?.join(", "))
        }
        _ => return Some(value.to_string()),
    };
    (text.len() <= FLOW_CHARS_MAX).then_some(text)
}
