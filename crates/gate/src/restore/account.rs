//! What a connector has reported about the records of an intent.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use ledger::{Head, Read, query};
use serde_json::{Map, Value};
use types::{NamespaceId, Phase};

use crate::errors::GateError;

/// The result of an intent's last attempt, as it is stored.
#[derive(Clone, Default)]
pub(super) struct Report {
    pub(super) result: Option<String>,
    /// False if the attempt ended in doubt, even if a person has resolved the intent since.
    pub(super) is_final: bool,
    pub(super) has_succeeded: bool,
}

/// A parsed [`Report`].
pub(super) struct Account {
    /// Whether it is known which fields were written. Otherwise any of them may have been.
    pub(super) is_exact: bool,
    error: Option<String>,
    /// Why the target refused the first records, by their positions.
    refusals: BTreeMap<usize, String>,
    /// The positions of all refused records.
    refused: Vec<RangeInclusive<usize>>,
    /// The positions of the written records, from 1 and ascending; `None` means all.
    written: Option<Vec<RangeInclusive<usize>>>,
    /// The fields that were skipped because others had changed them.
    pub(super) left: FieldsByRecord,
    /// The fields whose new values the target accepted and dropped.
    pub(super) ignored: FieldsByRecord,
    /// What the target stored in place of the values that were sent.
    pub(super) kept_as: ValuesByRecord,
    /// The values of columns that an insert did not set, unless `generated` has others.
    pub(super) defaults: Map<String, Value>,
    /// What the target stored in fields that were not set.
    pub(super) generated: ValuesByRecord,
    /// What those fields were before an update.
    pub(super) replaced: ValuesByRecord,
    /// The SQL text of overwritten values that JSON does not express.
    pub(super) literals: ValuesByRecord,
    /// The columns of inserted rows that the destination's view does not show.
    pub(super) hidden: Vec<String>,
    /// The fields in `kept_as` that the target rewrites on every update.
    pub(super) rewritten: Vec<String>,
}

/// Values of fields, by the id of their record.
pub(super) struct ValuesByRecord(BTreeMap<String, Map<String, Value>>);

/// Names of fields, by the id of their record.
pub(super) struct FieldsByRecord {
    fields: BTreeMap<String, BTreeSet<String>>,
    /// Older releases listed only the first fields.
    is_complete: bool,
}

impl Report {
    pub(super) fn read(
        state: &dyn Read,
        namespace: NamespaceId,
        head: &Head,
    ) -> Result<Self, GateError> {
        let Some(id) = head.execution else { return Ok(Self::default()) };
        let Some(order) = query::order(state, namespace, id)? else { return Ok(Self::default()) };
        Ok(Self {
            is_final: order.report.is_some(),
            has_succeeded: head.phase == Phase::Succeeded,
            result: order.report.map_or(order.account, |report| report.result),
        })
    }
}

impl Account {
    pub(super) fn new(report: &Report) -> Self {
        let result = report.result.as_deref().and_then(|text| serde_json::from_str(text).ok());
        let result: Value = result.unwrap_or_default();
        // A failure has the account next to its error.
        let account = result.get("answer").unwrap_or(&result);
        let position = |value: &Value| usize::try_from(value.as_u64()?).ok();
        let range = |range: &Value| Some(position(&range[0])?..=position(&range[1])?);
        let written = account["written"].as_array().filter(|_| report.is_final);
        let left = FieldsByRecord::new(&account["left"]);
        let is_recovered = account["written_before"] == true && account["compared"] != true;
        let refusals = items(&account["answers"]).filter_map(|one| {
            let why = match one["error"].as_str() {
                Some(error) => error.to_owned(),
                None if one["http_status"].as_u64()? < 400 => {
                    format!("the target refused it: {}", one["body"])
                }
                None => format!("the target refused it with status {}", one["http_status"]),
            };
            Some((position(&one["record"])?, why))
        });
        Self {
            refusals: refusals.collect(),
            is_exact: report.is_final
                && (report.has_succeeded || written.is_some())
                && left.is_complete
                && !is_recovered,
            error: result["error"].as_str().map(str::to_owned),
            written: written.map(|ranges| ranges.iter().filter_map(range).collect()),
            left,
            ignored: FieldsByRecord::new(&account["ignored"]),
            refused: items(&account["refused"]).filter_map(range).collect(),
            kept_as: ValuesByRecord::new(&account["kept_as"]),
            generated: ValuesByRecord::new(&account["generated"]),
            replaced: ValuesByRecord::new(&account["replaced"]),
            literals: ValuesByRecord::new(&account["literals"]),
            hidden: names(&account["hidden"]),
            rewritten: names(&account["rewritten"]),
            defaults: account["defaults"].as_object().cloned().unwrap_or_default(),
        }
    }

    /// Whether the record at this index may have been written.
    pub(super) fn has_written(&self, index: usize) -> bool {
        self.written.as_ref().is_none_or(|ranges| {
            let next = ranges.partition_point(|range| *range.end() <= index);
            ranges.get(next).is_some_and(|range| range.contains(&(index + 1)))
        })
    }

    /// Why the record at this index was not written, or else why the intent failed.
    pub(super) fn error(&self, index: usize) -> Option<&str> {
        let position = index + 1;
        match self.refusals.get(&position) {
            Some(why) => Some(why.as_str()),
            // The intent's error may be about another record.
            None if self.refused.iter().any(|range| range.contains(&position)) => {
                Some("the target refused it; see the rollback's result")
            }
            None => self.error.as_deref(),
        }
    }
}

impl ValuesByRecord {
    fn new(listed: &Value) -> Self {
        let records = items(listed).filter_map(|one| {
            Some((one["id"].as_str()?.to_owned(), one["fields"].as_object()?.clone()))
        });
        Self(records.collect())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn record(&self, id: &str) -> Option<&Map<String, Value>> {
        self.0.get(id)
    }

    pub(super) fn get(&self, id: &str, field: &str) -> Option<&Value> {
        self.record(id)?.get(field)
    }
}

impl FieldsByRecord {
    pub(super) fn new(listed: &Value) -> Self {
        let mut fields: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        let mut count = 0;
        for (id, field) in listed_fields(listed) {
            fields.entry(id.to_owned()).or_default().insert(field.to_owned());
            count += 1;
        }
        Self { fields, is_complete: count >= listed["count"].as_u64().unwrap_or(0) }
    }

    pub(super) fn has_record(&self, id: &str) -> bool {
        self.fields.contains_key(id)
    }

    pub(super) fn has(&self, id: &str, field: &str) -> bool {
        self.fields.get(id).is_some_and(|fields| fields.contains(field))
    }
}

/// The record's id and the field's name of each entry in a report's `left` or `ignored`.
#[must_use]
pub fn listed_fields(listed: &Value) -> Vec<(&str, &str)> {
    let first = items(&listed["fields"]);
    let mut all: Vec<_> =
        first.filter_map(|one| one["id"].as_str().zip(one["field"].as_str())).collect();
    for (field, ids) in listed["more"].as_object().into_iter().flatten() {
        all.extend(items(ids).filter_map(|id| Some((id.as_str()?, field.as_str()))));
    }
    all
}

/// The text by which reports name a record.
pub(super) fn id_text(id: &Value) -> String {
    id.as_str().map_or_else(|| id.to_string(), str::to_owned)
}

/// The records of a payload; none if it has another form.
pub(super) fn records(payload: &[u8]) -> Vec<Value> {
    let mut payload: Value = serde_json::from_slice(payload).unwrap_or_default();
    match payload.get_mut("records").map(Value::take) {
        Some(Value::Array(records)) => records,
        _ => Vec::new(),
    }
}

fn names(list: &Value) -> Vec<String> {
    items(list).filter_map(Value::as_str).map(str::to_owned).collect()
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
