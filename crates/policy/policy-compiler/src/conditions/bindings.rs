//! Collects the looked-up values that a rule has read, or that a look-up pins, into a [`Binding`].
//!
//! Invariant: the digest changes if one of these values does. It depends neither on other values
//! nor on the order of an object's members.

use std::collections::BTreeSet;

use expression::{Number, Reads};
use policy::bindings::{Binding, BoundBy, BoundField};
use serde_json::Value;
use types::{BEFORE_LOOKUP, Digest};

/// The limit on the total size of the pointers that one binding lists.
const FIELDS_BYTES_MAX: usize = 4 * 1024;

/// Which parts of a value are bound.
#[derive(Clone, Copy)]
pub(super) enum Part<'p> {
    /// What an evaluation has read.
    Read(&'p Reads),
    /// Everything at a dot path, which continues into every item of a list.
    Pinned(&'p str),
    /// Everything, inside a value that is listed already.
    Inner,
}

/// A binding that is being collected.
#[derive(Default)]
pub(super) struct BoundValues {
    /// The values in a form that equal values share.
    bytes: Vec<u8>,
    fields: BTreeSet<BoundField>,
    fields_bytes: usize,
}

impl BoundValues {
    /// Adds a text that must stay the same, such as a key.
    pub(super) fn add_text(&mut self, text: &str) {
        self.bytes.extend((text.len() as u64).to_be_bytes());
        self.bytes.extend(text.as_bytes());
    }

    /// Adds a part of one answer.
    pub(super) fn add_answer(&mut self, lookup: &str, answer: &Value, part: Part<'_>) {
        self.add_text(lookup);
        self.add(&mut BoundField { lookup: lookup.into(), pointer: String::new() }, answer, part);
    }

    /// Adds a part of the `before` of one record.
    pub(super) fn add_before(&mut self, id: &str, values: &Value, part: Part<'_>) {
        let mut field = BoundField { lookup: BEFORE_LOOKUP.into(), pointer: String::new() };
        push_segment(&mut field.pointer, id);
        self.add_text(id);
        self.add(&mut field, values, part);
    }

    pub(super) fn digest(&self) -> Digest {
        Digest::of(&self.bytes)
    }

    /// The binding, unless nothing was added.
    pub(super) fn finish(self, by: impl FnOnce() -> BoundBy) -> Option<Binding> {
        (!self.bytes.is_empty()).then(|| Binding {
            by: by(),
            digest: self.digest(),
            fields: self.fields.into_iter().collect(),
        })
    }

    fn add(&mut self, field: &mut BoundField, value: &Value, part: Part<'_>) {
        let children = bound_children(value, part);
        self.add_text(&match value {
            Value::Array(items) => format!("{} items", items.len()),
            // A rule that reads no member of an object may have counted them.
            Value::Object(members) if children.is_empty() && matches!(part, Part::Read(_)) => {
                format!("{} members", members.len())
            }
            Value::Object(_) => "object".into(),
            Value::Number(digits) => Number::parse(digits.as_str())
                .map_or_else(|| digits.to_string(), |number| number.to_string()),
            scalar => scalar.to_string(),
        });
        match part {
            Part::Pinned("") => self.list(field, ""),
            // People see that a pinned field is missing.
            Part::Pinned(rest) if children.is_empty() => self.list(field, rest),
            Part::Read(_) if children.is_empty() && !value.is_object() => self.list(field, ""),
            _ => {}
        }
        self.add_text(&children.len().to_string());
        for (name, child, part) in children {
            let length = field.pointer.len();
            push_segment(&mut field.pointer, &name);
            self.add_text(&name);
            self.add(field, child, part);
            field.pointer.truncate(length);
        }
    }

    /// Lists the place that a dot path leads to from a field.
    fn list(&mut self, from: &BoundField, path: &str) {
        if self.fields_bytes + from.pointer.len() > FIELDS_BYTES_MAX {
            return;
        }
        let mut field = from.clone();
        path.split_terminator('.').for_each(|name| push_segment(&mut field.pointer, name));
        let bytes = field.pointer.len();
        if self.fields.insert(field) {
            self.fields_bytes += bytes;
        }
    }
}

/// The members or items of a value that have a bound part, in the order of their names.
fn bound_children<'v, 'p>(value: &'v Value, part: Part<'p>) -> Vec<(String, &'v Value, Part<'p>)> {
    let part_of = |name: Option<&str>, child| match (part, name) {
        (Part::Read(reads), _) => reads.contains(child).then_some(part),
        (Part::Pinned("") | Part::Inner, _) => Some(Part::Inner),
        (Part::Pinned(_), None) => Some(part),
        (Part::Pinned(path), Some(name)) => {
            let (first, rest) = path.split_once('.').unwrap_or((path, ""));
            (first == name).then_some(Part::Pinned(rest))
        }
    };
    let mut children = Vec::new();
    for (index, item) in value.as_array().into_iter().flatten().enumerate() {
        children.extend(part_of(None, item).map(|part| (index.to_string(), item, part)));
    }
    for (name, member) in value.as_object().into_iter().flatten() {
        children.extend(part_of(Some(name), member).map(|part| (name.clone(), member, part)));
    }
    children.sort_by(|one, other| one.0.cmp(&other.0));
    children
}

fn push_segment(pointer: &mut String, name: &str) {
    pointer.push('/');
    pointer.push_str(&name.replace('~', "~0").replace('/', "~1"));
}
