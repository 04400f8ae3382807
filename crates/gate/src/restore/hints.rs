//! What an entry of a rollback's `records` says beyond its values.
//!
//! Hints are a member of `before`, so neither rules nor older nodes take them for a written field.

use std::collections::BTreeMap;

use payload_views::diff::{is_same, operation};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use types::{Operation, RestTarget};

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
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub resent: Vec<String>,
    /// The fields that the target filled in, and none of the writes set.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) generated: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) remainder: Option<Remainder>,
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
    pub const MEMBER: &'static str = "qgate.hints";

    /// Whether a target may drop the fields that a write leaves out, and so needs `resent`.
    #[must_use]
    pub fn needs_resending(target: &RestTarget) -> bool {
        target.write.method == "PUT"
    }

    pub(super) fn from_record(record: &Value) -> Self {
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
        let folded = |value: &Value| value.as_str().map(|text| text.trim().to_lowercase());
        let is_respelled = stored.is_string() && folded(stored) == folded(&record["set"][field]);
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
