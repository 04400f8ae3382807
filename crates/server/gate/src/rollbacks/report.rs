//! The result that a connector reports for the records of an intent.
//!
//! Invariant: members are only added. Agents get only those that [`crate::Withheld`] lists.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// Positions of records, from 1, as pairs of a first and a last one.
type Ranges = Vec<[usize; 2]>;

/// What became of the records of one intent.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct WriteReport {
    /// The records of the intent, or the rows that its statement changed.
    pub records: u64,
    /// The number of the attempt that it is from, if another one may follow.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub attempt: Option<u32>,
    /// Whether an earlier attempt had written them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub written_before: Option<bool>,
    /// The written records; `None` means all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub written: Option<Ranges>,
    /// The records that the target refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused: Option<Ranges>,
    /// The records that were skipped because others had changed them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub changed_by_others: Option<Ranges>,
    /// The records whose outcome is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub in_doubt: Option<Ranges>,
    /// The records that were not reached.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub not_written: Option<Ranges>,
    /// The records in doubt whose writes the target has acknowledged.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unverified: Ranges,
    /// What the target said about the first records that it refused, each with its `record`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub answers: Option<Vec<Value>>,
    /// The fields that were skipped because others had changed them.
    #[serde(skip_serializing_if = "FieldList::is_empty")]
    pub left: FieldList,
    /// The fields whose new values the target accepted and dropped.
    #[serde(skip_serializing_if = "FieldList::is_empty")]
    pub ignored: FieldList,
    /// The fields that the target changed along with a write, and its rollback did not restore.
    #[serde(skip_serializing_if = "FieldList::is_empty")]
    pub unrestored: FieldList,
    /// The columns of inserted rows that the destination's view does not show.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub hidden: Vec<String>,
    /// The columns that a rollback names, and that its table no longer has.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub dropped: Vec<String>,
    /// The fields in `kept_as` that the target rewrites on every update.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rewritten: Vec<String>,
    /// Whether `left` was found by comparing the rows that an earlier attempt had written.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub compared: bool,
    /// What the target stored in place of the values that were sent.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub kept_as: Vec<RecordValues>,
    /// What the target stored in fields that were not set.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub generated: Vec<RecordValues>,
    /// What those fields were before an update.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<RecordValues>,
    /// The SQL text of overwritten values that JSON does not express.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub literals: Vec<RecordValues>,
    /// The values of columns that an insert did not set, unless `generated` has others.
    #[serde(skip_serializing_if = "Map::is_empty")]
    pub defaults: Map<String, Value>,
}

/// Fields of records.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FieldList {
    /// The number of all. Older releases listed only the first ones.
    pub count: u64,
    /// The first ones.
    pub fields: Vec<FieldOfRecord>,
    /// The ids of the records of the others, by field.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub more: BTreeMap<String, Vec<String>>,
}

/// One field of one record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FieldOfRecord {
    /// The id of the record.
    pub id: String,
    /// The name of the field.
    pub field: String,
}

/// Some values of one record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordValues {
    /// The id of the record.
    pub id: String,
    /// The values by field.
    pub fields: Map<String, Value>,
}

impl WriteReport {
    /// Reads the result of an attempt, in which a failure has the report next to its error.
    #[must_use]
    pub fn from_result(result: &Value) -> Option<Self> {
        match result.get("answer").unwrap_or(result) {
            Value::Null => Some(Self::default()),
            report => Self::deserialize(report).ok(),
        }
    }
}

impl FieldList {
    fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// The record's id and the field's name of each entry.
    pub fn entries(&self) -> impl Iterator<Item = (&str, &str)> {
        let first = self.fields.iter().map(|one| (one.id.as_str(), one.field.as_str()));
        let more = self.more.iter();
        first
            .chain(more.flat_map(|(field, ids)| ids.iter().map(|id| (id.as_str(), field.as_str()))))
    }
}
