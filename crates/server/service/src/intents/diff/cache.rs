//! The records of the large diffs that were last asked for, so that their pages share one reading.
//!
//! Records are kept as compact JSON, which takes a fraction of the memory of parsed values.
//! Invariant: a key covers everything that the records depend on, so an entry is never outdated.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use ledger::forms::Fault;
use parking_lot::Mutex;
use serde_json::Value;
use types::Digest;

use super::records::{Field, Record};

/// Bytes of all entries. The records of a diff that needs more are read again for each page.
const BYTES_MAX: usize = 128 * 1024 * 1024;
const ENTRIES_MAX: usize = 32;
/// What a record takes besides its JSON: a pointer, a length and the allocator's rounding.
const RECORD_OVERHEAD_BYTES: usize = 32;

/// Hands every record to a function, and returns their number and the rest of the payload.
type Reader<'r> = dyn Fn(&mut dyn FnMut(usize, Record)) -> Result<(usize, Value), Fault> + 'r;

/// The members of a [`Record`], in their order.
type Stored = (Value, Option<String>, Option<bool>, bool, Vec<StoredField>, Option<String>);
/// `before` is a list, because it may be absent or null.
type StoredField = (String, Vec<Value>, Value, u8, Vec<String>);

/// The entries, the most recently used one last. `None` marks a diff that cannot be kept.
#[derive(Default)]
pub(crate) struct DiffCache(Mutex<VecDeque<(Digest, Option<Arc<Cached>>)>>);

/// All records of one diff.
#[derive(Default)]
pub(super) struct Cached {
    records: Vec<Box<[u8]>>,
    rest: Box<[u8]>,
    /// The placeholders in the rest, which take seconds to find in a large text.
    pub(super) rest_unfilled: OnceLock<Vec<String>>,
    bytes: usize,
}

impl DiffCache {
    /// The records under a key, which are read if they are not known; `None` if they are too large.
    pub(super) fn get(&self, key: Digest, read: &Reader<'_>) -> Result<Option<Arc<Cached>>, Fault> {
        let known = self.0.lock().iter().find(|(other, _)| *other == key).cloned();
        let cached = match known {
            Some((_, cached)) => cached,
            None => Cached::read(read, BYTES_MAX)?.map(Arc::new),
        };
        let mut entries = self.0.lock();
        entries.retain(|(other, _)| *other != key);
        entries.push_back((key, cached.clone()));
        while entries.len() > ENTRIES_MAX
            || entries.iter().flat_map(|(_, one)| one).map(|one| one.bytes).sum::<usize>()
                > BYTES_MAX
        {
            entries.pop_front();
        }
        Ok(cached)
    }
}

impl Cached {
    /// As [`super::Source::visit`].
    pub(super) fn visit(
        &self,
        wanted: Range<usize>,
        each: &mut dyn FnMut(usize, Record),
    ) -> Result<(usize, Value), Fault> {
        let fault = |error: serde_json::Error| Fault(format!("a cached diff: {error}"));
        for (at, json) in self.records.iter().enumerate().skip(wanted.start).take(wanted.len()) {
            each(at, restored(serde_json::from_slice(json).map_err(fault)?));
        }
        Ok((self.records.len(), serde_json::from_slice(&self.rest).map_err(fault)?))
    }

    fn read(read: &Reader<'_>, bytes_max: usize) -> Result<Option<Self>, Fault> {
        let mut cached = Some(Self::default());
        let (_, rest) = read(&mut |_, record| {
            cached = cached.take().and_then(|cached| cached.with(record, bytes_max));
        })?;
        Ok(cached.and_then(|cached| {
            let rest = encoded(&rest, true)?;
            let bytes = cached.bytes + rest.len();
            (bytes <= bytes_max).then_some(Self { rest, bytes, ..cached })
        }))
    }

    fn with(mut self, record: Record, bytes_max: usize) -> Option<Self> {
        let values = record.fields.iter().flat_map(|one| one.before.iter().chain([&one.after]));
        let is_nested = values.chain([&record.id]).any(|one| one.is_array() || one.is_object());
        let json = encoded(&stored(record), is_nested)?;
        self.bytes += json.len() + RECORD_OVERHEAD_BYTES;
        self.records.push(json);
        (self.bytes <= bytes_max).then_some(self)
    }
}

/// `None` for what would not be read back as it is: the JSON library limits the depth of values,
/// and reserves some names of members.
fn encoded<T>(value: &T, is_nested: bool) -> Option<Box<[u8]>>
where
    T: serde::Serialize + serde::de::DeserializeOwned + PartialEq,
{
    let json = serde_json::to_vec(value).ok()?;
    let is_same = || serde_json::from_slice::<T>(&json).is_ok_and(|again| again == *value);
    (!is_nested || is_same()).then(|| json.as_slice().into())
}

fn stored(Record { id, op, exists, needs_row, fields, path }: Record) -> Stored {
    let field = |Field { name, before, after, clears, stays, unfilled }| {
        (name, Vec::from_iter(before), after, u8::from(clears) | (u8::from(stays) << 1), unfilled)
    };
    (id, op, exists, needs_row, fields.into_iter().map(field).collect(), path)
}

fn restored((id, op, exists, needs_row, fields, path): Stored) -> Record {
    let field = |(name, mut before, after, flags, unfilled): StoredField| {
        let (clears, stays) = (flags & 1 != 0, flags & 2 != 0);
        Field { name, before: before.pop(), after, clears, stays, unfilled }
    };
    Record { id, op, exists, needs_row, fields: fields.into_iter().map(field).collect(), path }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use serde_json::json;

    use super::*;

    fn record(at: usize, after: Value) -> Record {
        let before = (at > 0).then_some(Value::Null);
        let (clears, stays, unfilled) = (at == 1, at == 2, vec!["{{x}}".into()]);
        let fields = vec![Field { name: "note".into(), before, after, clears, stays, unfilled }];
        let (op, path) = ((at == 1).then(|| "insert".into()), Some(format!("$[{at}]")));
        Record { id: at.into(), op, exists: Some(true), needs_row: at != 1, fields, path }
    }

    fn three(after: &Value, each: &mut dyn FnMut(usize, Record)) -> (usize, Value) {
        (0..3).for_each(|at| each(at, record(at, after.clone())));
        (3, json!({ "op": "save" }))
    }

    #[test]
    fn pages_share_one_reading_until_it_is_evicted() {
        let (cache, readings, after) = (DiffCache::default(), Cell::new(0), json!({ "a": [1.5] }));
        let get = |key: usize| {
            let cached = cache.get(Digest::of(&key.to_le_bytes()), &|each| {
                readings.set(readings.get() + 1);
                Ok(three(&after, each))
            });
            cached.unwrap().unwrap()
        };
        for at in 0..3 {
            let mut page = Vec::new();
            let all = get(0).visit(at..at + 1, &mut |at, record| page.push((at, record))).unwrap();
            assert_eq!(all, (3, json!({ "op": "save" })));
            assert_eq!(page, [(at, record(at, after.clone()))]);
        }
        assert_eq!(readings.get(), 1);
        for key in (1..=ENTRIES_MAX).chain([0]) {
            get(key);
        }
        assert_eq!(readings.get(), ENTRIES_MAX + 2);
    }

    #[test]
    fn records_that_are_too_large_or_too_deep_are_not_kept() {
        let deep = (0..200).fold(json!(1), |inner, _| json!([inner]));
        for (after, is_kept) in [(json!("x"), true), (json!("x".repeat(999)), false), (deep, false)]
        {
            let cached = Cached::read(&|each| Ok(three(&after, each)), 3_000).unwrap();
            assert_eq!(cached.is_some(), is_kept);
        }
    }
}
