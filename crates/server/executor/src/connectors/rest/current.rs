//! The fields of one fetched record: those that a write sets, and the others around it.
//!
//! Invariant: a rollback through `PUT` sends every field that it could otherwise drop, or names it
//! as endangered.

use gate::rollbacks::{Hints, is_blank, looks_renewed};
use gate::{canonical, is_same};
use ledger::forms::previews::TargetRow;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use types::{Digest, RestTarget};

use crate::connectors::records::{Current, Fields, Record, only_alike};

/// What records are read for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Preview,
    /// A field that an answer lacks is left out, instead of being null.
    Rules,
    /// The fields that a record does not set are kept too.
    Write,
}

/// The fields of a record in an answer.
pub(super) struct RecordFields<'f> {
    pub(super) target: &'f RestTarget,
    pub(super) purpose: Purpose,
    pub(super) fields: &'f Map<String, Value>,
}

impl RecordFields<'_> {
    /// The fields that a record sets; targets leave out those that have no value.
    pub(super) fn current(&self, record: &Record) -> Current {
        let raw =
            |value: &Value| RawValue::from_string(value.to_string()).expect("a value is JSON");
        let is_kept = |name: &&String| self.purpose != Purpose::Rules || self.value(name).is_some();
        let entry = |name: &String| (name.clone(), raw(self.value(name).unwrap_or(&Value::Null)));
        let is_other =
            |(name, seen): (String, Value)| *self.value(&name).unwrap_or(&Value::Null) != seen;
        // In whatever order the target names them.
        let whole = || Digest::of(canonical(&json!(self.fields)).as_bytes());
        let mut current = Current {
            found: true,
            before: Fields(record.set.0.keys().filter(is_kept).map(entry).collect()),
            whole: self.target.whole_rows.then(whole),
            has_other_judged: record.judged.values().into_iter().any(is_other),
            ..Current::missing(record)
        };
        if self.purpose != Purpose::Write {
            return current;
        }
        let hints = record.hints();
        let resent = resent_names(self.target, record, &hints);
        current.others = self.besides(record.set.0.keys());
        current.resent.0.extend(resent.iter().filter(|name| self.value(name).is_some()).map(entry));
        for (name, value) in self.besides(resent.iter()).into_iter().filter(|_| !resent.is_empty())
        {
            let is_id = name.to_ascii_lowercase().ends_with("id")
                && value.as_str().map_or_else(|| value.to_string(), str::to_owned) == record.id;
            match hints.unsent.as_ref().map(|unsent| unsent.get(&name)) {
                _ if is_id || is_blank(&value) => {}
                // The target had this value after a `PUT` that did not send it.
                Some(Some(kept)) if *kept == Hints::fingerprint(&value) => {}
                Some(None) => current.endangered.push(name),
                Some(Some(_)) | None => _ = current.resent.0.insert(name, raw(&value)),
            }
        }
        current
    }

    /// The value of a field that a payload names.
    pub(super) fn value(&self, name: &str) -> Option<&Value> {
        Some(self.entry(name)?.1)
    }

    /// Many targets accept names in any case and answer with their own spelling.
    fn entry(&self, name: &str) -> Option<(&String, &Value)> {
        let name = self.target.their_name(name);
        self.fields.get_key_value(name).or_else(|| only_alike(self.fields, name))
    }

    /// All fields but those that a payload names.
    fn besides<'n>(&self, names: impl Iterator<Item = &'n String>) -> Map<String, Value> {
        let mut others = self.fields.clone();
        for (theirs, _) in names.filter_map(|name| self.entry(name)) {
            others.swap_remove(theirs);
        }
        others
    }
}

/// The fields that a rollback must send even where it does not change them.
pub(super) fn resent_names(target: &RestTarget, record: &Record, hints: &Hints) -> Vec<String> {
    if !record.is_rollback || !Hints::needs_resending(target) {
        return Vec::new();
    }
    hints.resent.iter().chain(record.set.0.keys()).cloned().collect()
}

/// Whether a record lacks a field that had a value. Either it was erased, or this is the answer to
/// a write, which may show less than a read.
pub(super) fn lacks_fields(before: &Current, now: &Current) -> bool {
    before.others.iter().any(|(name, value)| !is_blank(value) && !now.others.contains_key(name))
}

/// The images of the fields that have changed around a write although it did not set them. After a
/// `PUT`, the second one also has all that the target kept.
pub(super) fn reactions(target: &RestTarget, before: &Current, now: &Current) -> Option<TargetRow> {
    let replaces = Hints::needs_resending(target);
    let (mut old, mut new) = (Map::new(), if replaces { now.others.clone() } else { Map::new() });
    for name in before.others.keys().chain(now.others.keys()) {
        let [was, is] = [before, now].map(|one| one.others.get(name).unwrap_or(&Value::Null));
        if !(is_same(was, is) || looks_renewed(was, is) || is_blank(was) && is_blank(is)) {
            old.insert(name.clone(), was.clone());
            new.insert(name.clone(), is.clone());
        }
    }
    (replaces || !old.is_empty()).then(|| TargetRow {
        id: now.id.clone(),
        before: Some(json!(old).to_string()),
        after: Some(json!(new).to_string()),
        ..TargetRow::default()
    })
}

/// The fields that the target changed along with the undone writes, and not with their rollback.
pub(super) fn unrestored(record: &Record, before: &Current, now: &Current) -> Vec<String> {
    let names = record.hints().reactions.unwrap_or_default().into_keys();
    names.filter(|name| before.others.get(name) == now.others.get(name)).collect()
}
