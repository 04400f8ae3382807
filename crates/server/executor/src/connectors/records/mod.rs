//! Records: what an intent's payload says of what its target holds, row by row.
//!
//! `{"records": [{"id": "…", "set": {"field": value}, "before": {…}}]}`. An agent's own `before` is
//! shown to people and not read here. Values keep the text that was approved.
//! With `"op": "insert"` a record is a new row, and with `"op": "delete"` it has no `set`.
//! Invariant: nothing of a payload is ignored; unknown members are refused.

use std::collections::BTreeMap;
use std::fmt;

use gate::JudgedFields;
use gate::rollbacks::Hints;
use ledger::forms::previews::TargetRow;
use serde::de::{Deserializer, Error as _, MapAccess, Visitor};
use serde::{Deserialize, Serialize};
use serde_json::value::{RawValue, to_raw_value};
use serde_json::{Map, Value};
use templates::data::Payload;
use types::limits::RECORDS_MAX;
use types::whole::whole;
use types::{Digest, Operation};

pub use self::fault::{Difference, Differences, Fault, Refused};
pub(crate) use self::fault::{UNAUTHORIZED, invalid, refused, shows_a_secret};
use crate::expected::Expected;

mod fault;

/// Characters of an id that are shown.
const ID_SHOWN_CHARS_MAX: usize = 64;

/// The change of one row, or of whatever a target holds for an id.
#[derive(Debug, Clone)]
pub struct Record {
    /// Which: the text of its key.
    pub id: String,
    /// What is done with it.
    pub operation: Operation,
    /// The gate made it, to undo a record of another intent.
    pub is_rollback: bool,
    /// New values by field.
    pub set: Fields,
    /// Values that the same fields are expected to have now; nothing is expected of a field that is
    /// not in it.
    pub expected: Option<Fields>,
    /// Fields that it does not set, with the values that rules saw at its claim.
    pub judged: Fields,
    /// It did not exist when it was read.
    pub was_missing: bool,
    /// The digest that its complete row must still have, where that is requested.
    pub expected_whole: Option<Digest>,
    /// What the payload says that they were.
    pub said_before: Option<Box<RawValue>>,
}

/// Values by field, each the text of its JSON.
#[derive(Debug, Clone, Default, Serialize)]
#[serde(transparent)]
pub struct Fields(pub BTreeMap<String, Box<RawValue>>);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Body<'a> {
    #[serde(borrow)]
    records: Vec<&'a RawValue>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Item<'a> {
    #[serde(borrow)]
    id: &'a RawValue,
    op: Option<String>,
    set: Option<Fields>,
    /// Only a rollback's is the gate's own.
    #[serde(default, borrow)]
    before: Option<&'a RawValue>,
}

/// Reads the records of a payload.
///
/// # Errors
/// What is wrong, with the place of the record.
pub fn records(payload: &Payload) -> Result<Vec<Record>, String> {
    let (Payload::Json(text) | Payload::Text(text)) = payload else {
        return Err("there is no payload; send {\"records\": [{\"id\", \"set\"}]}".into());
    };
    let body: Body<'_> = object(text).map_err(|why| format!("payload: {why}"))?;
    if body.records.is_empty() {
        return Err("payload.records is empty".into());
    }
    if body.records.len() as u64 > RECORDS_MAX {
        return Err(format!("payload.records has more than {RECORDS_MAX} entries"));
    }
    let read = |(at, raw): (usize, &&RawValue)| {
        record(raw).map_err(|why| format!("payload.records[{at}]: {why}"))
    };
    body.records.iter().enumerate().map(read).collect()
}

/// Reads an object by its members. Serde would accept a list for one too, member by member, and
/// policy counts the records of a list that holds no objects otherwise.
pub(crate) fn object<'t, T: Deserialize<'t>>(text: &'t str) -> Result<T, String> {
    if !text.trim_start().starts_with('{') {
        return Err("expected an object".into());
    }
    serde_json::from_str(text).map_err(|error| error.to_string())
}

fn record(raw: &RawValue) -> Result<Record, String> {
    let item: Item<'_> = object(raw.get())?;
    let id = match item.id.get() {
        text if text.starts_with('"') => {
            serde_json::from_str(text).map_err(|error| format!("id: {error}"))?
        }
        number if number.starts_with(|first: char| first == '-' || first.is_ascii_digit()) => {
            whole(number).unwrap_or_else(|| number.to_owned())
        }
        _ => return Err("id is neither text nor a number".into()),
    };
    let operation = item.op.as_deref().map_or(Some(Operation::Update), Operation::from_name);
    let operation = operation.ok_or("op is not insert, update or delete")?;
    let set = match (operation, item.set) {
        (Operation::Delete, None) => Fields::default(),
        (Operation::Delete, Some(_)) => return Err("a delete has no `set`".into()),
        (_, None) => return Err("missing field `set`".into()),
        (Operation::Update, Some(set)) if set.0.is_empty() => {
            return Err(format!("set of {} is empty", shown(&id)));
        }
        (_, Some(set)) => set,
    };
    let said_before = item.before.map(RawValue::to_owned);
    Ok(Record {
        id,
        operation,
        is_rollback: false,
        set,
        expected: None,
        judged: Fields::default(),
        was_missing: false,
        expected_whole: None,
        said_before,
    })
}

/// Sets what each record's row must still hold.
///
/// # Errors
/// What is wrong with a record's own `before`, where that counts.
pub(crate) fn expect(records: &mut [Record], expected: &Expected) -> Result<(), String> {
    match expected {
        Expected::Anything | Expected::Refused(_) => {}
        Expected::AtMost(..) => return Err("it was approved as a statement".into()),
        Expected::Rows(rows, judged) => expect_rows(records, rows, judged),
        Expected::OwnWords => {
            for (at, record) in records.iter_mut().enumerate() {
                let reported = record.said_before.as_deref().map_or("{}", RawValue::get);
                let fields = serde_json::from_str(reported);
                let fields =
                    fields.map_err(|why| format!("payload.records[{at}].before: {why}"))?;
                record.expected = Some(fields);
                record.is_rollback = true;
            }
        }
    }
    Ok(())
}

fn expect_rows(records: &mut [Record], rows: &[TargetRow], judged: &JudgedFields) {
    for (record, row) in records.iter_mut().zip(rows) {
        record.expected_whole = row.whole;
        match row.before.as_deref().map(serde_json::from_str) {
            Some(Ok(fields)) => record.expected = Some(fields),
            _ => record.was_missing = true,
        }
    }
    for record in records {
        let fields = judged.get(&record.id).into_iter().flatten();
        let unset = fields.filter(|(name, _)| !record.set.0.contains_key(*name));
        let raw = |(name, value): (&String, _)| Some((name.clone(), to_raw_value(value).ok()?));
        record.judged = Fields(unset.filter_map(raw).collect());
    }
}

/// The entry whose name differs from this one at most in letter case, unless there are several.
pub(crate) fn only_alike<'a, V>(
    entries: impl IntoIterator<Item = (&'a String, V)>,
    name: &str,
) -> Option<(&'a String, V)> {
    let mut alike = entries.into_iter().filter(|(theirs, _)| theirs.eq_ignore_ascii_case(name));
    alike.next().filter(|_| alike.next().is_none())
}

/// Checks that a destination allows the operation of every record.
///
/// # Errors
/// The first record whose operation it does not allow.
pub(crate) fn check_operations(
    records: &[Record],
    allows: impl Fn(&Record) -> bool,
) -> Result<(), String> {
    let Some((at, record)) = records.iter().enumerate().find(|(_, one)| !allows(one)) else {
        return Ok(());
    };
    let operation = record.operation.name();
    Err(format!(
        "{}: the destination does not allow the operation `{operation}`",
        place(at, record)
    ))
}

/// An id as messages show it.
pub(crate) fn shown(id: &str) -> String {
    types::words::shortened(id, ID_SHOWN_CHARS_MAX)
}

/// A record as messages name it.
pub(crate) fn place(at: usize, record: &Record) -> String {
    format!("payload.records[{at}] ({})", shown(&record.id))
}

/// What a target holds for one record.
#[derive(Debug, Clone, PartialEq)]
pub struct Current {
    /// The `id` of the record.
    pub id: String,
    /// The row exists.
    pub found: bool,
    /// Values of exactly the fields that the record sets, or of all that a delete removes; empty if
    /// there is no row.
    pub before: Fields,
    /// Over all that the target shows of it, where nothing of that may change.
    pub whole: Option<Digest>,
    /// See [`TargetRow::literals`].
    pub literals: Option<String>,
    /// Whether one of the record's [judged](Record::judged) fields has another value.
    pub has_other_judged: bool,
    /// The values that a rollback sends again, because the target may drop what a write leaves out.
    pub resent: Fields,
    /// The fields that somebody has added, and that such a target could drop.
    pub endangered: Vec<String>,
    /// The fields that the record does not set, if they were read for a write.
    pub others: Map<String, Value>,
}

impl Record {
    /// An update of these fields, which is only used to read them.
    pub(crate) fn naming(id: &str, fields: &[String]) -> Self {
        let set = fields.iter().map(|name| (name.clone(), RawValue::NULL.to_owned())).collect();
        Self {
            id: id.to_owned(),
            operation: Operation::Update,
            is_rollback: false,
            set: Fields(set),
            expected: None,
            judged: Fields::default(),
            was_missing: false,
            expected_whole: None,
            said_before: None,
        }
    }

    /// Only a rollback has hints.
    pub(crate) fn hints(&self) -> Hints {
        let before = self.expected.as_ref().filter(|_| self.is_rollback);
        let hints = before.and_then(|fields| fields.0.get(Hints::MEMBER));
        hints.and_then(|raw| serde_json::from_str(raw.get()).ok()).unwrap_or_default()
    }
}

impl Current {
    /// For a record of which nothing was found yet.
    pub(crate) fn missing(record: &Record) -> Self {
        Self {
            id: record.id.clone(),
            found: false,
            before: Fields::default(),
            whole: None,
            literals: None,
            has_other_judged: false,
            resent: Fields::default(),
            endangered: Vec::new(),
            others: Map::new(),
        }
    }
}

impl Fields {
    pub(crate) fn values(&self) -> Map<String, Value> {
        let value = |text: &str| serde_json::from_str(text).unwrap_or_default();
        self.0.iter().map(|(name, raw)| (name.clone(), value(raw.get()))).collect()
    }

    /// As a JSON object.
    pub(crate) fn text(&self) -> String {
        serde_json::to_string(self).expect("raw values are JSON, and maps of them too")
    }
}

impl PartialEq for Fields {
    fn eq(&self, other: &Self) -> bool {
        self.text() == other.text()
    }
}

impl<'de> Deserialize<'de> for Fields {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        struct Members;
        impl<'de> Visitor<'de> for Members {
            type Value = Fields;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object of values by field")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Fields, A::Error> {
                let mut fields = BTreeMap::new();
                while let Some((column, value)) = members.next_entry::<String, Box<RawValue>>()? {
                    if fields.contains_key(&column) {
                        return Err(A::Error::custom(format!("`{column}` occurs twice")));
                    }
                    fields.insert(column, value);
                }
                Ok(Fields(fields))
            }
        }
        from.deserialize_map(Members)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Vec<Record>, String> {
        records(&Payload::Json(text.into()))
    }

    #[test]
    fn values_keep_the_text_that_was_approved() {
        let found = read(
            r#"{"records": [{"id": 7.0, "set": {"b": 1.50, "a": "x\u00e9"}, "before": {"a": []}},
                {"id": "\"é\"", "set": {"a": [1, {"b": null}]}}]}"#,
        );
        let found: Vec<_> = found.unwrap().iter().map(|r| (r.id.clone(), r.set.text())).collect();
        let expected =
            [("7", r#"{"a":"x\u00e9","b":1.50}"#), ("\"é\"", r#"{"a":[1, {"b": null}]}"#)];
        assert_eq!(found, expected.map(|(id, set)| (id.to_owned(), set.to_owned())));
    }

    #[test]
    #[rustfmt::skip]
    fn what_is_not_known_is_refused_with_its_place() {
        let cases = [
            ("[]",                                              "payload: expected an object"),
            (r#"[[{"id": 1, "set": {"a": 1}}]]"#,               "payload: expected an object"),
            (r#"{"records": [[1, {"a": 1}]]}"#,                 "records[0]: expected an object"),
            ("{}",                                              "missing field `records`"),
            (r#"{"records": []}"#,                              "payload.records is empty"),
            (r#"{"records": [], "delete": []}"#,                "unknown field `delete`"),
            (r#"{"records": [{"id": 1, "set": {}}]}"#,          "records[0]: set of 1 is empty"),
            (r#"{"records": [{"id": 1, "sett": {"a": 1}}]}"#,   "records[0]: unknown field `sett`"),
            (r#"{"records": [{"id": 1, "set": {"a": 1}}, {}]}"#, "records[1]: missing field `id`"),
            (r#"{"records": [{"id": null, "set": {"a": 1}}]}"#, "id is neither text nor a number"),
            (r#"{"records": [{"id": 1}]}"#,                     "missing field `set`"),
            (r#"{"records": [{"id": 1, "op": "upsert"}]}"#,     "op is not insert, update or"),
            (r#"{"records": [{"id": 1, "op": "delete", "set": {}}]}"#, "a delete has no `set`"),
            (r#"{"records": [{"id": 1, "set": [1]}]}"#,         "an object of values by field"),
            (r#"{"records": [{"id": 1, "set": {"a": 1, "a": 2}}]}"#, "`a` occurs twice"),
        ];
        for (text, expected) in cases {
            let why = read(text).unwrap_err();
            assert!(why.contains(expected), "{text}: {why}");
        }
        assert!(records(&Payload::Absent).unwrap_err().contains("no payload"));
    }
}
