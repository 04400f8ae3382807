//! What an entry of a rollback's `records` says beyond its values.
//!
//! Hints are a member of `before`, so rules do not take them for a written field.

use std::collections::{BTreeMap, BTreeSet};

use payload_views::diff::{is_same, operation};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use types::{Digest, Operation, RestTarget};

use super::account::Account;

/// The hints of one record.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Hints {
    /// The SQL text of values that JSON does not express, such as `null` in a `jsonb` column.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub literals: BTreeMap<String, String>,
    /// Values that the record had in between, and can take while a swap is reversed.
    #[serde(skip_serializing_if = "Map::is_empty")]
    pub via: Map<String, Value>,
    /// The other fields that the writes sent to a target that may replace a record as a whole.
    #[serde(skip_serializing_if = "Vec::is_empty", with = "as_keys")]
    pub resent: Vec<String>,
    /// The [fingerprints](Self::fingerprint) of the fields that such a target had after the writes
    /// although they did not send them, if that was measured.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unsent: Option<BTreeMap<String, String>>,
    /// The other fields that the target changed along with the writes, if that was measured. Those
    /// that the rollback may not show have no values.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reactions: Option<BTreeMap<String, Option<Reaction>>>,
    /// The fields that somebody else has written through the gate since, whatever they hold now.
    #[serde(skip_serializing_if = "BTreeSet::is_empty", with = "as_keys")]
    pub superseded: BTreeSet<String>,
    /// The fields whose last write the target has not confirmed, with the values that they still
    /// have if it was not made.
    #[serde(skip_serializing_if = "Map::is_empty")]
    pub unconfirmed: Map<String, Value>,
    /// The fields that an earlier rollback may have written, with a result that is not known.
    #[serde(skip_serializing_if = "BTreeSet::is_empty", with = "as_keys")]
    pub(super) maybe_restored: BTreeSet<String>,
    /// Whether a value to restore may be what the target made of an earlier unconfirmed write.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(super) follows_doubt: bool,
    /// A number that the changes of added rows share with those which take their unique values. The
    /// former are made only if all of the latter are.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exchange: Option<usize>,
    /// Whether it is the change of an added row in its exchange.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub gives_way: bool,
    /// The fields that the target filled in, and none of the writes set.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) generated: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) remainder: Option<Remainder>,
}

/// A value that a trigger changed along with a write.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct Reaction {
    /// What it was before.
    pub before: Value,
    /// The SQL text of that, if JSON does not express it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub literal: Option<String>,
    /// What the write left.
    pub after: Value,
}

/// What a rollback does not undo, because somebody else acted between the writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Remainder {
    /// The row that the writes inserted stays.
    Row,
    /// An earlier write returns if the other change is undone.
    Overwritten,
}

impl Hints {
    /// Their name in `before`.
    pub const MEMBER: &'static str = policy_compiler::ROLLBACK_HINTS;

    /// Whether a target may drop the fields that a write leaves out, and so needs `resent`.
    #[must_use]
    pub fn needs_resending(target: &RestTarget) -> bool {
        target.write.method == "PUT"
    }

    /// A short text that is equal for equal values.
    #[must_use]
    pub fn fingerprint(value: &Value) -> String {
        types::hex(&Digest::of(payloads::json::canonical(value).as_bytes()).0[..8])
    }

    pub(crate) fn from_record(record: &Value) -> Self {
        Self::deserialize(&record["before"][Self::MEMBER]).unwrap_or_default()
    }

    /// Whether a record has restored a field, although the target `stored` another value.
    pub(super) fn accepts(
        &self,
        record: &Value,
        field: &str,
        stored: &Value,
        account: &Account,
    ) -> bool {
        let is_respelled = is_respelled(&record["set"][field], stored);
        let is_in = |names: &[String]| names.iter().any(|name| name == field);
        let is_bookkeeping = is_in(&account.rewritten)
            && (operation(record) == Operation::Insert || is_in(&self.generated));
        !is_same(stored, &record["before"][field]) && (is_respelled || is_bookkeeping)
    }
}

impl Remainder {
    pub(super) fn reason(self) -> &'static str {
        match self {
            Self::Row => "the inserted row stays, because somebody else has edited it",
            Self::Overwritten => {
                "somebody else changed it between the writes; if you undo that change too, repeat \
                 this undo afterwards"
            }
        }
    }
}

/// Writes names as the keys of an object. A listing would take the items of a list for records.
mod as_keys {
    use std::collections::BTreeMap;

    use serde::{Deserialize as _, Deserializer, Serializer};

    pub(super) fn serialize<'n, S: Serializer>(
        names: impl IntoIterator<Item = &'n String>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.collect_map(names.into_iter().map(|name| (name, true)))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>, T: FromIterator<String>>(
        deserializer: D,
    ) -> Result<T, D::Error> {
        Ok(BTreeMap::<String, bool>::deserialize(deserializer)?.into_keys().collect())
    }
}

/// Whether a change looks like that of a field which every write renews: a time or a version.
#[must_use]
pub fn looks_renewed(before: &Value, after: &Value) -> bool {
    let is_time = |value: &Value| {
        let date = value.as_str().and_then(|text| text.as_bytes().get(..10));
        let fits = |(at, byte): (usize, &u8)| match at {
            4 | 7 => *byte == b'-',
            _ => byte.is_ascii_digit(),
        };
        date.is_some_and(|date| date.iter().enumerate().all(fits))
    };
    let has_grown = before.as_u64().zip(after.as_u64()).is_some_and(|(old, new)| new > old);
    has_grown || (is_time(before) && is_time(after))
}

/// Whether a target has stored a text in another letter case, or without the spaces around it.
#[must_use]
pub fn is_respelled(sent: &Value, stored: &Value) -> bool {
    let folded = |value: &Value| value.as_str().map(|text| text.trim().to_lowercase());
    stored.is_string() && folded(stored) == folded(sent)
}

/// Whether a field has nothing that could be lost.
#[must_use]
pub fn is_blank(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.is_empty(),
        Value::Object(members) => members.is_empty(),
        _ => payloads::text::path::is_missing(value),
    }
}
