//! The difference between two payloads of one intent, place by place.
//!
//! Promise: equal payloads have no change and different ones at least one; removing an item of a
//! list is one change, not one for every item after it. The cost is linear in size times depth.

use std::collections::HashMap;

use api::{PayloadChange, PayloadChanges};
use payloads::json::{canonical, is_dense};
use serde_json::Value;
use types::PayloadKind;

/// Changes that are listed; all are counted.
const LISTED_MAX: usize = 200;
/// Characters of a value that are shown.
const VALUE_CHARS_MAX: usize = 300;
/// Characters that two long texts have in common, which are shown before they differ.
const CONTEXT_CHARS: usize = 40;

/// The differences that were found so far.
#[derive(Default)]
struct Comparison {
    changes: Vec<PayloadChange>,
    changes_total: usize,
}

/// A stored payload as a value; null if there is none. Dense JSON is compared as text.
pub(crate) fn stored_value(kind: PayloadKind, bytes: Option<&[u8]>) -> Value {
    let Some(bytes) = bytes else { return Value::Null };
    let parsed =
        (kind == PayloadKind::Json && !is_dense(bytes)).then(|| payloads::json::parse(bytes).ok());
    parsed.flatten().unwrap_or_else(|| String::from_utf8_lossy(bytes).into())
}

/// What differs between two payloads.
pub(crate) fn changes_between(before: &Value, after: &Value) -> PayloadChanges {
    let mut found = Comparison::default();
    found.compare(&mut "$".to_owned(), Some(before), Some(after));
    PayloadChanges { changes: found.changes, changes_total: found.changes_total }
}

impl Comparison {
    fn compare(&mut self, path: &mut String, before: Option<&Value>, after: Option<&Value>) {
        match (before, after) {
            (Some(Value::Object(before)), Some(Value::Object(after))) => {
                let added = after.keys().filter(|name| !before.contains_key(*name));
                for name in before.keys().chain(added) {
                    self.below(path, &member(name), before.get(name), after.get(name));
                }
            }
            (Some(Value::Array(before)), Some(Value::Array(after))) => {
                self.lists(path, before, after);
            }
            _ if before == after => {}
            _ => self.note(path, before, after),
        }
    }

    fn below(&mut self, path: &mut String, step: &str, old: Option<&Value>, new: Option<&Value>) {
        let length = path.len();
        path.push_str(step);
        self.compare(path, old, new);
        path.truncate(length);
    }

    /// Walks both lists; an item without a counterpart in the rest of the other one was removed or
    /// added, and two such items at the same place are one that was changed. Removed and changed
    /// items have their old positions.
    fn lists(&mut self, path: &mut String, before: &[Value], after: &[Value]) {
        let (mut old, mut new) = (Items::of(before), Items::of(after));
        loop {
            let step = |items: &Items<'_>| format!("[{}]", items.at);
            let (at_old, at_new) = (step(&old), step(&new));
            match (old.identity(), new.identity()) {
                (None, None) => return,
                (Some(one), Some(other)) if one == other || (!new.has(one) && !old.has(other)) => {
                    self.below(path, &at_old, old.take(), new.take());
                }
                (Some(one), other) if other.is_none() || !new.has(one) => {
                    self.below(path, &at_old, old.take(), None);
                }
                _ => self.below(path, &at_new, None, new.take()),
            }
        }
    }

    fn note(&mut self, path: &str, before: Option<&Value>, after: Option<&Value>) {
        self.changes_total += 1;
        if self.changes.len() >= LISTED_MAX {
            return;
        }
        let (before, after) = (before.map(canonical), after.map(canonical));
        let both =
            before.iter().zip(&after).flat_map(|(one, other)| one.chars().zip(other.chars()));
        let common = both.take_while(|(one, other)| one == other).count();
        let is_far = common + CONTEXT_CHARS > VALUE_CHARS_MAX;
        let skipped = if is_far { common - CONTEXT_CHARS } else { 0 };
        let shown = |text: Option<String>| text.map(|text| excerpt(&text, skipped));
        self.changes.push(PayloadChange {
            path: path.into(),
            before: shown(before),
            after: shown(after),
        });
    }
}

/// The rest of a list.
struct Items<'v> {
    values: &'v [Value],
    /// Of each item its `id`, or else all of it.
    identities: Vec<String>,
    last: HashMap<String, usize>,
    at: usize,
}

impl<'v> Items<'v> {
    fn of(values: &'v [Value]) -> Self {
        let identity = |value: &Value| canonical(value.get("id").unwrap_or(value));
        let identities: Vec<String> = values.iter().map(identity).collect();
        let last = identities.iter().cloned().zip(0..).collect();
        Self { values, identities, last, at: 0 }
    }

    fn identity(&self) -> Option<&str> {
        self.identities.get(self.at).map(String::as_str)
    }

    fn has(&self, identity: &str) -> bool {
        self.last.get(identity).is_some_and(|last| *last >= self.at)
    }

    fn take(&mut self) -> Option<&'v Value> {
        self.at += 1;
        self.values.get(self.at - 1)
    }
}

fn member(name: &str) -> String {
    let is_plain = |letter: char| letter.is_alphanumeric() || letter == '_';
    if !name.is_empty() && name.chars().all(is_plain) {
        format!(".{name}")
    } else {
        format!("[{}]", Value::from(name))
    }
}

fn excerpt(text: &str, skipped: usize) -> String {
    let mut rest = text.chars().skip(skipped);
    let shown: String = rest.by_ref().take(VALUE_CHARS_MAX).collect();
    let mark = |is_cut| if is_cut { "…" } else { "" };
    format!("{}{shown}{}", mark(skipped > 0), mark(rest.next().is_some()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn lines(before: &Value, after: &Value) -> Vec<String> {
        let line = |PayloadChange { path, before, after }| {
            format!("{path}: {} > {}", before.unwrap_or_default(), after.unwrap_or_default())
        };
        changes_between(before, after).changes.into_iter().map(line).collect()
    }

    #[test]
    #[rustfmt::skip]
    fn each_edit_is_one_change() {
        let record = |id: u8, name: &str| json!({ "id": id, "name": name });
        let cases = [
            (json!({ "a": 1, "b": [2] }), json!({ "b": [2], "a": 1 }), vec![]),
            (json!({ "a": 1 }), json!({ "a": "1", "b c": null }),
                vec![r#"$.a: 1 > "1""#, r#"$["b c"]:  > null"#]),
            (json!([1, 2, 3, 4]), json!([1, 3, 4]), vec!["$[1]: 2 > "]),
            (json!([1, 3]), json!([1, 2, 3]), vec!["$[1]:  > 2"]),
            (json!([1, 2]), json!([2, 1]), vec!["$[0]:  > 2", "$[1]: 2 > "]),
            (json!([{ "n": 1 }, { "n": 2 }]), json!([{ "n": 9 }, { "n": 2 }]),
                vec!["$[0].n: 1 > 9"]),
            (json!([record(1, "a"), record(2, "b")]), json!([record(2, "c")]),
                vec![r#"$[0]: {"id":1,"name":"a"} > "#, r#"$[1].name: "b" > "c""#]),
            (json!("text"), json!({}), vec![r#"$: "text" > {}"#]),
        ];
        for (before, after, expected) in cases {
            assert_eq!(lines(&before, &after), expected, "{before} > {after}");
        }
    }

    #[test]
    fn long_texts_show_where_they_differ_and_long_lists_are_counted() {
        let text = |end: &str| json!(format!("{}{end}{}", "ä".repeat(5_000), "z".repeat(5_000)));
        let [line] = &lines(&text("old"), &text("new"))[..] else { panic!("one change") };
        assert!(line.contains("äold") && line.contains("änew") && line.len() < 1_000, "{line}");
        let found = changes_between(&(0..1_000).collect::<Value>(), &json!([]));
        assert_eq!((found.changes.len(), found.changes_total), (LISTED_MAX, 1_000));
    }
}
