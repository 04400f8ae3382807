//! Walks over the strings of a JSON value, and the hits found on the way.
//!
//! Recursion is bounded: payloads nest at most [`types::limits::JSON_DEPTH_MAX`] deep.

use policy::facts::Objection;
use serde_json::{Map, Value};
use types::Hit;
use types::limits::HITS_MAX;

use super::excerpt;
use super::path::Path;

/// Where there is one hit there are often several.
const HITS_USUAL: usize = 16;

/// Hits so far: all are counted, the first are kept.
#[derive(Default)]
pub struct Hits {
    kept: Vec<Hit>,
    /// How many there are, kept or not.
    pub total: u64,
}

impl Hits {
    /// Counts a hit, and keeps it if there is room.
    pub fn add(&mut self, path: &Path<'_>, text: &str) {
        self.total += 1;
        if self.kept.is_empty() {
            self.kept.reserve(HITS_USUAL);
        }
        if self.kept.len() < HITS_MAX {
            self.kept.push(Hit { path: path.shown(), excerpt: excerpt(text) });
        }
    }

    /// The excerpt of the first hit.
    pub fn first_excerpt(&self) -> Option<&str> {
        self.kept.first().map(|hit| hit.excerpt.as_str())
    }

    /// An objection with these hits.
    pub fn found(self, message: String) -> Objection {
        Objection { message, hits: self.kept, total: self.total, unknown_functions: None }
    }
}

/// Visits the members of an object or the items of a list.
pub fn children<'v>(
    value: &'v Value,
    path: &Path<'_>,
    visit: &mut dyn FnMut(&'v Value, &Path<'_>),
) {
    match value {
        Value::Object(members) => {
            for (name, child) in members {
                visit(child, &path.key(name));
            }
        }
        Value::Array(items) => {
            for (index, child) in items.iter().enumerate() {
                visit(child, &path.item(index));
            }
        }
        _ => {}
    }
}

/// Visits every string value at any depth; keys are not visited.
pub fn strings(value: &Value, visit: &mut dyn FnMut(&str, &Path<'_>)) {
    strings_below(value, &Path::Root, visit);
}

fn strings_below(value: &Value, path: &Path<'_>, visit: &mut dyn FnMut(&str, &Path<'_>)) {
    match value {
        Value::String(text) => visit(text, path),
        Value::Array(_) | Value::Object(_) => {
            children(value, path, &mut |child, path| strings_below(child, path, visit));
        }
        _ => {}
    }
}

/// The members of an object, each with the value that the previous object of its list has under the
/// same name in the same place. Records of a list are alike: such names were checked already.
pub fn paired<'v>(
    members: &'v Map<String, Value>,
    before: Option<&'v Map<String, Value>>,
) -> impl Iterator<Item = (&'v String, &'v Value, Option<&'v Value>)> {
    let mut before = before.into_iter().flatten();
    members.iter().map(move |(name, value)| {
        let alike = before.next().filter(|(other, _)| *other == name);
        (name, value, alike.map(|(_, value)| value))
    })
}

/// Whether a value is the text that the previous record has in the same place: it was checked
/// already. Messages of a batch share texts, above all those that no template filled in.
pub fn is_text_of(before: Option<&Value>, value: &Value) -> bool {
    matches!((before, value), (Some(Value::String(before)), Value::String(text)) if before == text)
}
