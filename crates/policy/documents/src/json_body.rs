//! A body that a document writes as a mapping or a list: the template that makes JSON of it.
//!
//! A text that is one expression (`"{{ payload.ids }}"`) keeps the type of its value; in all others
//! values are parts of the text.

use std::fmt::Write as _;

use serde_json::Value;
use yaml_reader::Node;

use super::url::TAGS;

/// The template of a mapping or a list.
pub(super) fn template(node: &Node) -> String {
    let mut text = String::new();
    write(node, &mut text);
    text
}

/// A scalar as JSON; `None` for a mapping or a list.
pub(super) fn scalar(node: &Node) -> Option<String> {
    let text = |text: &str| Value::from(text).to_string();
    if let Some(number) = node.number() {
        // What JSON cannot write as a number is a word.
        let is_number = serde_json::from_str::<serde_json::Number>(number).is_ok();
        return Some(if is_number { number.to_owned() } else { text(node.written()?) });
    }
    if node.is_null() {
        return Some("null".into());
    }
    node.flag().map(|flag| flag.to_string()).or_else(|| node.text().map(text))
}

fn write(node: &Node, to: &mut String) {
    if let Some(members) = node.map() {
        to.push('{');
        for (at, (key, value)) in members.iter().enumerate() {
            to.push_str(if at > 0 { "," } else { "" });
            write_text(key.written().unwrap_or_default(), to);
            to.push(':');
            write(value, to);
        }
        to.push('}');
    } else if let Some(items) = node.list() {
        to.push('[');
        for (at, item) in items.iter().enumerate() {
            to.push_str(if at > 0 { "," } else { "" });
            write(item, to);
        }
        to.push(']');
    } else if let Some(text) = node.text() {
        match expression(text) {
            Some(expression) => {
                let _ = write!(to, "{{{{ ({expression}) | tojson }}}}");
            }
            None => write_text(text, to),
        }
    } else {
        to.push_str(&scalar(node).unwrap_or_default());
    }
}

/// The inside of a text that is one expression and nothing else.
fn expression(text: &str) -> Option<&str> {
    let inside = text.trim().strip_prefix("{{")?.strip_suffix("}}")?;
    let is_one = !inside.contains("{{") && !inside.contains("}}");
    is_one.then(|| inside.trim_matches('-').trim())
}

/// A text between quotes, with what templates fill in left as it is.
fn write_text(text: &str, to: &mut String) {
    let escaped = |text: &str| {
        let quoted = Value::from(text).to_string();
        quoted[1..quoted.len() - 1].to_owned()
    };
    to.push('"');
    let mut rest = text;
    loop {
        let next = TAGS.iter().filter_map(|(open, close)| Some((rest.find(open)?, *close)));
        let Some((at, close)) = next.min_by_key(|(at, _)| *at) else { break };
        let end = rest[at..].find(close).map_or(rest.len(), |end| at + end + close.len());
        to.push_str(&escaped(&rest[..at]));
        to.push_str(&rest[at..end]);
        rest = &rest[end..];
    }
    to.push_str(&escaped(rest));
    to.push('"');
}
