//! Checks the values that a receipt discloses, and compares a document with the payload.
//!
//! Invariant: a value is shown or compared only after it has opened a commitment in a proven leaf.

use std::collections::BTreeMap;
use std::io::Read as _;
use std::path::Path;

use audit_json::disclosure::{Field, Opening, VALUE_BYTES_MAX, commitments};
use ledger::forms::audit::{Leaf, LeafBody};
use serde_json::Value;
use types::name::visible;

use crate::fault::Fault;

/// The disclosed values, by leaf and field.
#[derive(Default)]
pub(crate) struct Disclosed(BTreeMap<(u64, Field), Vec<u8>>);

impl Disclosed {
    /// Checks each opening against the leaves of its receipt, which are in order.
    pub(crate) fn check(openings: Vec<Opening>, leaves: &[Leaf]) -> Result<Self, Fault> {
        let mut values = BTreeMap::new();
        for opening in openings {
            let (sequence, name) = (opening.sequence, opening.field.name());
            let wrong = |what: String| Fault::Leaf(Some(sequence), what);
            let at = leaves.binary_search_by_key(&sequence, |leaf| leaf.sequence);
            let at =
                at.map_err(|_| wrong(format!("its {name} is disclosed, but it is missing")))?;
            if !commitments(&leaves[at].body).contains(&(opening.field, opening.commitment())) {
                return Err(wrong(format!("the disclosed {name} is not the recorded one")));
            }
            if values.insert((sequence, opening.field), opening.value).is_some() {
                return Err(wrong(format!("its {name} is disclosed twice")));
            }
        }
        Ok(Self(values))
    }

    pub(crate) fn count(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn value(&self, leaf: &Leaf, field: Field) -> Option<&[u8]> {
        self.0.get(&(leaf.sequence, field)).map(Vec::as_slice)
    }

    /// Checks that a file is the intent's final payload, and returns a sentence that says so.
    pub(crate) fn compare(&self, path: &Path, leaves: &[Leaf]) -> Result<String, Fault> {
        let (document, name) = (read_document(path)?, path.display());
        let mut payloads = leaves
            .iter()
            .rev()
            .filter(|leaf| matches!(leaf.body, LeafBody::Submitted { .. } | LeafBody::Revised(_)));
        let last = payloads.next().and_then(|leaf| Some((leaf, self.value(leaf, Field::Payload)?)));
        let Some((leaf, payload)) = last else {
            return Err(Fault::unreadable(
                "this receipt does not disclose the final payload: get one with `qgate intent \
                 receipt --disclose`, unless the intent was redacted or has no payload",
            ));
        };
        if is_same(&document, payload) {
            return Ok(format!("{name} is the payload that leaf {} records", leaf.sequence));
        }
        let replaced = payloads.find(|earlier| {
            self.value(earlier, Field::Payload).is_some_and(|value| is_same(&document, value))
        });
        let why = match replaced {
            Some(Leaf { sequence, .. }) => {
                format!("is the payload of leaf {sequence}, which a reviewer then revised")
            }
            None if as_typed(&document).is_some_and(|text| Some(text) == as_typed(payload)) => {
                "differs from the recorded payload, but only in its encoding or line endings".into()
            }
            None if types::text::decode(&document).is_err() => {
                "is not the recorded payload, and is not text in UTF-8; check its encoding".into()
            }
            None => format!("is not the recorded payload{}", difference(&document, payload)),
        };
        Err(Fault::Leaf(Some(leaf.sequence), format!("{name} {why}")))
    }
}

fn read_document(path: &Path) -> Result<Vec<u8>, Fault> {
    let unreadable = |what: String| Fault::unreadable(format!("{}: {what}", path.display()));
    let mut bytes = Vec::new();
    std::fs::File::open(path)
        .and_then(|file| file.take(VALUE_BYTES_MAX as u64 + 1).read_to_end(&mut bytes))
        .map_err(|error| unreadable(error.to_string()))?;
    if bytes.len() > VALUE_BYTES_MAX {
        return Err(unreadable(format!("no payload has more than {VALUE_BYTES_MAX} bytes")));
    }
    Ok(bytes)
}

/// The gate stores JSON in a canonical form, so spacing and the order of members do not count.
fn is_same(document: &[u8], payload: &[u8]) -> bool {
    document == payload
        || as_json(document).zip(as_json(payload)).is_some_and(|(one, two)| is_equal(&one, &two))
}

/// Where a document differs from a payload that is JSON, as the end of a sentence.
fn difference(document: &[u8], payload: &[u8]) -> String {
    match (as_json(document), as_json(payload)) {
        (_, None) => String::new(),
        (None, Some(_)) => ": it is not valid JSON, or it repeats a name".into(),
        (Some(one), Some(two)) => format!(": they differ at ${}", visible(&path(&one, &two))),
    }
}

/// The JSON path of a difference between two values that are not equal.
fn path(one: &Value, two: &Value) -> String {
    let inner = match (one, two) {
        (Value::Array(one), Value::Array(two)) => {
            let mut pairs = one.iter().zip(two).enumerate();
            let found = pairs.find(|(_, (one, two))| !is_equal(one, two));
            found.map(|(at, (one, two))| format!("[{at}]{}", path(one, two)))
        }
        (Value::Object(one), Value::Object(two)) => {
            one.keys().chain(two.keys()).find_map(|name| match one.get(name).zip(two.get(name)) {
                Some((one, two)) if is_equal(one, two) => None,
                Some((one, two)) => Some(format!(".{name}{}", path(one, two))),
                None => Some(format!(".{name}")),
            })
        }
        _ => None,
    };
    inner.unwrap_or_default()
}

/// Compares numbers by their exact value, because programs save `90.50` as `90.5`.
fn is_equal(one: &Value, two: &Value) -> bool {
    match (one, two) {
        (Value::Number(one), Value::Number(two)) => {
            one == two || exact(one.as_str()).is_some_and(|it| Some(it) == exact(two.as_str()))
        }
        (Value::Array(one), Value::Array(two)) => {
            one.len() == two.len() && one.iter().zip(two).all(|(one, two)| is_equal(one, two))
        }
        (Value::Object(one), Value::Object(two)) => {
            one.len() == two.len()
                && one.iter().all(|(name, one)| two.get(name).is_some_and(|two| is_equal(one, two)))
        }
        _ => one == two,
    }
}

/// A JSON number as its sign, its significant digits, and the power of ten of the last digit.
fn exact(number: &str) -> Option<(bool, String, i64)> {
    let (mantissa, exponent) = number.split_once(['e', 'E']).unwrap_or((number, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all = format!("{whole}{fraction}");
    let all = all.trim_start_matches(['-', '0']);
    let digits = all.trim_end_matches('0');
    if digits.is_empty() {
        return Some((false, String::new(), 0));
    }
    let shift =
        i64::try_from(all.len() - digits.len()).ok()? - i64::try_from(fraction.len()).ok()?;
    let power = exponent.parse::<i64>().ok()?.checked_add(shift)?;
    Some((whole.starts_with('-'), digits.to_owned(), power))
}

/// Reads JSON, unless an object repeats a name: readers disagree on which of the values counts.
fn as_json(bytes: &[u8]) -> Option<Value> {
    let text = types::text::decode(bytes).ok()?;
    let value: Value = serde_json::from_str(&text).ok()?;
    (count_members(&text) == count_members(&value.to_string())).then_some(value)
}

/// Counts the colons outside the strings of valid JSON.
fn count_members(json: &str) -> usize {
    let (mut count, mut is_in_string, mut bytes) = (0, false, json.bytes());
    while let Some(byte) = bytes.next() {
        match byte {
            b'\\' => _ = bytes.next(),
            b'"' => is_in_string = !is_in_string,
            b':' if !is_in_string => count += 1,
            _ => {}
        }
    }
    count
}

/// A text without what editors change when they save it.
fn as_typed(bytes: &[u8]) -> Option<String> {
    let text = types::text::decode(bytes).ok()?;
    Some(text.replace("\r\n", "\n").trim_end_matches('\n').to_owned())
}
