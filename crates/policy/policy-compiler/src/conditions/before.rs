//! The variable `before` of an intent whose destination the gate can read.
//!
//! The fields that a record sets come from its preview, or from the rollback that the gate built.
//! The write is made only while the target still has those values. Other fields are looked up, for
//! all records at once.
//! Invariant: nothing here comes from the `before` that an agent sent.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeSet;

use expression::Needs;
use payloads::text::path::Path;
use payloads::{View, json};
use serde_json::{Map, Value};
use types::limits::BEFORE_RECORDS_MAX;
use types::whole::whole;
use types::{
    BEFORE_LOOKUP, LookupAnswer, LookupOptions, LookupRequest, LookupResult, LookupSource,
};

/// What is known of the records of one intent at its target.
pub(super) struct Before<'a> {
    destination: &'a str,
    /// The answers of all look-ups.
    answers: &'a [LookupAnswer],
    ids: OnceCell<Result<Vec<String>, String>>,
    readings: OnceCell<Vec<Reading<'a>>>,
    /// The fields that were needed, and that no reading has.
    wanted: RefCell<BTreeSet<String>>,
    needs_preview: Cell<bool>,
}

/// An answer about exactly the intent's records.
struct Reading<'a> {
    answer: &'a LookupAnswer,
    fields: &'a [String],
    /// `None` if the read failed.
    records: Option<Value>,
    is_used: Cell<bool>,
}

/// Why the `before` of a record is not known.
pub(super) enum Unknown {
    /// This is an error only where the expression gets as far as `before`.
    Absent(&'static str),
    /// The look-up has no answer, so the whole expression fails.
    Unread(String),
}

/// The position of a record in the payload's `records`, if it is one of those.
pub(super) fn position(path: &Path<'_>) -> Option<usize> {
    if let Path::Item(Path::Key(Path::Root, "records"), index) = path { Some(*index) } else { None }
}

impl<'a> Before<'a> {
    pub(super) fn new(destination: &'a str, answers: &'a [LookupAnswer]) -> Self {
        let (ids, readings) = (OnceCell::new(), OnceCell::new());
        Self {
            destination,
            answers,
            ids,
            readings,
            wanted: RefCell::default(),
            needs_preview: Cell::new(false),
        }
    }

    /// The values that an expression needs of one record. It is `None` if the record's own
    /// `before` has all of them, and the gate has put that there.
    pub(super) fn looked_up(
        &self,
        view: &View<'_>,
        payload: &Value,
        index: Option<usize>,
        needs: &Needs,
    ) -> Result<Option<Value>, Unknown> {
        let record = index.and_then(|index| Some((index, payload["records"].get(index)?)));
        let (index, record) =
            record.ok_or(Unknown::Absent("only the entries of `records` have a `before`"))?;
        let is_set = |field: &String| record["set"].get(field).is_some();
        let needs_preview =
            needs.is_open || record["op"] == "delete" || needs.fields.iter().any(is_set);
        if view.ignores_before && needs_preview {
            self.needs_preview.set(true);
            return Err(Unknown::Absent("`before` is unknown until the intent has a preview"));
        }
        let known = record["before"].as_object().filter(|_| !view.ignores_before);
        let is_missing = |field: &&String| known.is_none_or(|known| !known.contains_key(*field));
        let missing: Vec<&String> = needs.fields.iter().filter(is_missing).collect();
        if missing.is_empty() {
            return Ok(None);
        }

        let ids = self.ids.get_or_init(|| ids_of(payload));
        let ids = ids.as_ref().map_err(|why| Unknown::Unread(why.clone()))?;
        let found = self.records_with(ids, &missing)?.get(&ids[index]).ok_or_else(failed)?;
        let mut values = known.cloned().unwrap_or_else(Map::new);
        for field in missing {
            // As in a preview, every field of a record that does not exist is null.
            let value = if found.is_null() { Some(found) } else { found.get(field) };
            values.extend(value.map(|value| (field.clone(), value.clone())));
        }
        Ok(Some(Value::Object(values)))
    }

    /// The id of a record for which [`Self::looked_up`] has given values.
    pub(super) fn id(&self, index: usize) -> Option<&str> {
        Some(self.ids.get()?.as_ref().ok()?.get(index)?)
    }

    pub(super) fn needs_preview(&self) -> bool {
        self.needs_preview.get()
    }

    pub(super) fn is_waiting(&self) -> bool {
        !self.wanted.borrow().is_empty()
    }

    /// The answers that expressions have used.
    pub(super) fn answers(&self) -> impl Iterator<Item = LookupAnswer> {
        let used = self.readings.get().into_iter().flatten().filter(|one| one.is_used.get());
        used.map(|one| one.answer.clone())
    }

    /// The read that is still needed.
    pub(super) fn request(&self) -> Option<LookupRequest> {
        let ids = self.ids.get()?.as_ref().ok().filter(|_| self.is_waiting())?;
        Some(LookupRequest {
            name: BEFORE_LOOKUP.into(),
            destination: self.destination.into(),
            source: LookupSource::Before(self.wanted.borrow().iter().cloned().collect()),
            keys: ids.clone(),
            options: LookupOptions::default(),
        })
    }

    /// The records of the first reading that has all of these fields.
    fn records_with(&self, ids: &[String], fields: &[&String]) -> Result<&Value, Unknown> {
        let readings = self.readings.get_or_init(|| {
            let is_own = |answer: &&LookupAnswer| {
                answer.request.destination == self.destination && answer.request.keys == ids
            };
            self.answers.iter().filter(is_own).filter_map(Reading::new).collect()
        });
        let has_all = |one: &&Reading<'_>| fields.iter().all(|field| one.fields.contains(field));
        let Some(reading) = readings.iter().find(has_all) else {
            self.wanted.borrow_mut().extend(fields.iter().copied().cloned());
            return Err(Unknown::Unread("`before` was not read".into()));
        };
        reading.is_used.set(true);
        reading.records.as_ref().ok_or_else(failed)
    }
}

impl<'a> Reading<'a> {
    fn new(answer: &'a LookupAnswer) -> Option<Self> {
        let LookupSource::Before(fields) = &answer.request.source else { return None };
        let records = match &answer.result {
            LookupResult::Found(text) => json::parse_str(text).ok(),
            LookupResult::NotFound | LookupResult::Failed(_) => None,
        };
        Some(Self { answer, fields, records, is_used: Cell::new(false) })
    }
}

/// The ids of the records, spelled as the write will spell them.
fn ids_of(payload: &Value) -> Result<Vec<String>, String> {
    let records = payload["records"].as_array().map_or(&[][..], Vec::as_slice);
    if records.len() > BEFORE_RECORDS_MAX {
        return Err(format!(
            "`before` can be read for at most {BEFORE_RECORDS_MAX} records; send fewer at a time"
        ));
    }
    let id = |record: &Value| match &record["id"] {
        Value::String(text) => Ok(text.clone()),
        Value::Number(number) => Ok(whole(number.as_str()).unwrap_or_else(|| number.to_string())),
        _ => Err("`before` cannot be read, because a record has no `id`".to_owned()),
    };
    records.iter().map(id).collect()
}

/// The cause may quote the target, so it is only shown to reviewers.
fn failed() -> Unknown {
    Unknown::Unread("the look-up of `before` failed".into())
}
