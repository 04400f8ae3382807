//! Key fields: the values of a payload that are shown where the whole payload does not fit.
//!
//! A value is a string, a number, a boolean, null, or an empty list or object.
//! Invariant: a field that is cut says so, and no value is counted as shown twice.

use std::collections::{BTreeSet, VecDeque};

use payloads::json;
use payloads::reading::names::Name;
use serde_json::Value;

/// Values below one path among which the key fields are chosen. Shallow ones are seen first.
const CANDIDATES_MAX: usize = 256;
/// Characters of the name of a key field.
const NAME_CHARS_MAX: usize = 120;

/// One value of a payload, or one list of plain values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyField {
    /// Its dot path, or `payload` for the payload as a whole.
    pub name: String,
    /// A string as it was sent, and anything else as JSON. It ends in `…` if it was cut.
    pub value: String,
    /// How many characters were cut off.
    pub omitted_chars: usize,
}

/// Collects key fields until there is no room for more.
pub(super) struct Picker {
    fields: Vec<KeyField>,
    fields_max: usize,
    chars_max: usize,
    /// The addresses of the values that have a field.
    picked: BTreeSet<*const Value>,
    /// The addresses of the values that count as shown.
    shown: BTreeSet<*const Value>,
    is_whole: bool,
}

impl Picker {
    pub(super) fn new(fields_max: usize, chars_max: usize) -> Self {
        let (picked, shown) = Default::default();
        Self { fields: Vec::new(), fields_max, chars_max, picked, shown, is_whole: true }
    }

    /// Adds the values at and below a dot path: amounts first, then ids, then all others.
    pub(super) fn add(&mut self, path: &str, value: &Value) {
        let mut open = VecDeque::from([(path.to_owned(), "", value)]);
        let (mut found, mut room) = (Vec::new(), CANDIDATES_MAX);
        while let Some((path, name, value)) = open.pop_front() {
            if is_field(value) {
                found.push((rank(name), path, value));
                continue;
            }
            let below = |step: &str| {
                let step = cut(step, NAME_CHARS_MAX).0;
                if path.is_empty() { step } else { format!("{path}.{step}") }
            };
            let before = open.len();
            let count = match value {
                Value::Object(members) => {
                    let some = members.iter().take(room);
                    open.extend(some.map(|(name, member)| (below(name), name.as_str(), member)));
                    members.len()
                }
                Value::Array(items) => {
                    // The room is left to the fields of the first items.
                    let some = items.iter().take(room.min(self.fields_max)).enumerate();
                    open.extend(some.map(|(at, item)| (below(&at.to_string()), "", item)));
                    items.len()
                }
                _ => 0,
            };
            room -= open.len() - before;
            self.is_whole &= open.len() - before == count;
        }
        // The fields of a record stay together, so that its id comes with the values that it gets.
        // Its earlier values are not written, and come last.
        found.sort_by_cached_key(|(rank, path, _)| {
            let record = path.split('.').find_map(|step| step.parse::<usize>().ok());
            let is_earlier = record.is_some() && path.split('.').any(|step| step == "before");
            (is_earlier, record, if record.is_some() { 0 } else { *rank })
        });
        for (_, path, value) in found {
            self.push(&path, value);
        }
    }

    /// Whether everything that was added is shown in full.
    pub(super) fn is_whole(&self) -> bool {
        self.is_whole
    }

    pub(super) fn values_shown(&self) -> u64 {
        self.shown.len() as u64
    }

    pub(super) fn into_fields(self) -> Vec<KeyField> {
        self.fields
    }

    fn push(&mut self, path: &str, value: &Value) {
        if !self.picked.insert(value) {
            return;
        }
        if self.fields.len() == self.fields_max {
            self.is_whole = false;
            return;
        }
        let (name, name_omitted) =
            cut(if path.is_empty() { "payload" } else { path }, NAME_CHARS_MAX);
        let (text, omitted_chars) = cut(&text_of(value), self.chars_max);
        self.is_whole &= omitted_chars == 0 && name_omitted == 0;
        self.fields.push(KeyField { name, value: text, omitted_chars });
        let Some(items) = value.as_array().filter(|items| !items.is_empty()) else {
            self.shown.insert(value);
            return;
        };
        let mut chars = 0;
        let fits = |item: &&Value| {
            chars += 1 + json::canonical(item).chars().count();
            chars <= self.chars_max
        };
        self.shown.extend(items.iter().take_while(fits).map(core::ptr::from_ref));
    }
}

/// How many values there are at and below this one.
pub(super) fn count_values(value: &Value) -> u64 {
    let below = match value {
        Value::Array(items) => items.iter().map(count_values).sum(),
        Value::Object(members) => members.values().map(count_values).sum(),
        _ => 0,
    };
    below.max(1)
}

/// The same for a text of JSON, in which one comma stands between any two values.
pub(super) fn count_values_in_text(text: &[u8]) -> u64 {
    let (mut count, mut is_quoted, mut bytes) = (1, false, text.iter());
    while let Some(byte) = bytes.next() {
        match byte {
            b'\\' => _ = bytes.next(),
            b'"' => is_quoted = !is_quoted,
            b',' if !is_quoted => count += 1,
            _ => {}
        }
    }
    count
}

/// A string as it is, and any other value as JSON.
pub(super) fn text_of(value: &Value) -> String {
    value.as_str().map_or_else(|| json::canonical(value), str::to_owned)
}

/// The start of a text, with an ellipsis if there is more, and the number of characters left out.
pub(super) fn cut(text: &str, chars_max: usize) -> (String, usize) {
    match text.char_indices().nth(chars_max) {
        Some((at, _)) => (format!("{}…", &text[..at]), text[at..].chars().count()),
        None => (text.to_owned(), 0),
    }
}

/// Whether a value is shown as one field: it has nothing below it, or only a list of plain values.
pub(super) fn is_field(value: &Value) -> bool {
    match value {
        Value::Object(members) => members.is_empty(),
        Value::Array(items) => !items.iter().any(|item| item.is_object() || item.is_array()),
        _ => true,
    }
}

/// Fields of a lower rank are shown first.
pub(super) fn rank(name: &str) -> u8 {
    const QUANTITIES: [&str; 5] = ["amount", "currency", "price", "quantity", "total"];
    let (known, lower) = (Name::of(name), name.to_ascii_lowercase());
    if QUANTITIES.iter().any(|word| lower.contains(word)) {
        0
    } else if known.is_id() || known.is_ids() || known.is_in(&["name", "path", "to", "url"]) {
        1
    } else {
        2
    }
}
