//! Row writes of a run of entries, in one buffer.
//!
//! A submit writes a dozen small rows; with an allocation for each key and each value, and an
//! ordered map over them, keeping them cost more than computing them. Invariant: what is visited,
//! and in which order, follows from the writes alone.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::hash::{BuildHasher, Hasher};
use core::ops::{Bound, Range};
use core::{fmt, iter};

use failpoints::Bug;
use hashbrown::{DefaultHashBuilder, HashTable};

/// Bytes of a key that say which table it is of: namespace and table.
const PREFIX_BYTES: usize = 5;

/// Work on its files that a node owes once some writes are stored. It changes no row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Chores {
    /// Data was erased from rows. The log, older table files and snapshots still contain it.
    pub erasure: bool,
    /// All data is to be encrypted with new keys: on request, or since encryption has begun.
    pub rotation: bool,
}

/// Row writes; of a row that is written again the last write counts. `None` deletes.
#[derive(Clone, Default)]
pub struct Writes {
    /// What the node has to do afterwards.
    pub chores: Chores,
    bytes: Vec<u8>,
    /// In the order in which they were first written.
    rows: Vec<Row>,
    by_key: HashTable<usize>,
    hasher: DefaultHashBuilder,
    /// The newest row of each table, for scans.
    by_table: BTreeMap<u64, usize>,
}

#[derive(Clone)]
struct Row {
    key: Range<usize>,
    value: Option<Range<usize>>,
    /// The row of the same table that was added before it.
    previous: Option<usize>,
    /// It is no write any more.
    is_removed: bool,
    /// The row is known not to have existed before its first write.
    is_new: bool,
}

impl Writes {
    /// Nothing written yet.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Makes room for more rows, with keys and values of this many bytes in all.
    pub fn reserve(&mut self, more_rows: usize, more_bytes: usize) {
        let Self { bytes, rows, by_key, hasher, .. } = self;
        bytes.reserve(more_bytes);
        rows.reserve(more_rows);
        by_key.reserve(more_rows, |at| hash_of(hasher, key_of(bytes, rows, *at)));
    }

    /// Writes a row, or deletes it.
    pub fn insert(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.insert_row(key, value, false);
    }

    /// Adds the writes that were made after these, apart from their chores.
    pub fn append(&mut self, later: &Self) {
        for row in later.rows.iter().filter(|row| !row.is_removed) {
            let (key, value) = later.show(row);
            let is_new = row.is_new || Bug::BufferCancelsStoredRow.is_planted();
            self.insert_row(key, value, is_new);
        }
    }

    /// `is_new` counts only for the first write of a key.
    #[inline]
    fn insert_row(&mut self, key: &[u8], value: Option<&[u8]>, is_new: bool) {
        let value = value.map(|value| self.keep(value));
        let hash = hash_of(&self.hasher, key);
        if let Some(at) = self.find(hash, key) {
            if let Some(row) = self.rows.get_mut(at) {
                (row.value, row.is_removed) = (value, false);
            }
            return;
        }
        let (at, kept) = (self.rows.len(), self.keep(key));
        let previous = self.by_table.insert(prefix_of(key), at);
        self.rows.push(Row { key: kept, value, previous, is_removed: false, is_new });
        let Self { bytes, rows, by_key, hasher, .. } = self;
        let rehash = |at: &usize| hash_of(hasher, key_of(bytes, rows, *at));
        by_key.insert_unique(hash, at, rehash);
    }

    /// What was written under a key: a value, or its deletion.
    #[must_use]
    pub fn get(&self, key: &[u8]) -> Option<Option<&[u8]>> {
        let row = self.rows.get(self.find(hash_of(&self.hasher, key), key)?)?;
        (!row.is_removed).then(|| self.show(row).1)
    }

    /// The number of keys that were ever written.
    #[must_use]
    pub fn key_count(&self) -> usize {
        self.rows.len()
    }

    /// The bytes of all keys and values, including values that were replaced.
    #[must_use]
    pub fn byte_count(&self) -> usize {
        self.bytes.len()
    }

    /// The number of rows that are deleted.
    #[must_use]
    pub fn deletion_count(&self) -> usize {
        self.rows.iter().filter(|row| !row.is_removed && row.value.is_none()).count()
    }

    /// Takes some rows as they were before these writes. Removes the writes that leave such a row
    /// as it was, and notes which rows are new.
    pub(crate) fn compare_with(&mut self, before: &Self) {
        for (key, value) in before.rows.iter().map(|row| before.show(row)) {
            if let Some(at) = self.find(hash_of(&self.hasher, key), key) {
                self.rows[at].is_removed = self.show(&self.rows[at]).1 == value;
                self.rows[at].is_new = value.is_none();
            }
        }
    }

    /// All rows in key order, in which a database writes them fastest. A new row that was deleted
    /// again is left out.
    #[must_use]
    pub fn sorted(&self) -> Vec<(&[u8], Option<&[u8]>)> {
        let mut found = Vec::with_capacity(self.rows.len());
        for newest in self.by_table.values() {
            let from = found.len();
            found.extend(self.table(*newest));
            // Rows of a table that grows at its end are in reverse order, which sorts fast.
            if let Some(table) = found.get_mut(from..) {
                table.sort_unstable_by_key(|(key, _)| *key);
            }
        }
        found
    }

    /// The rows with `from <= key < to`, in key order.
    pub(crate) fn range(&self, from: &[u8], to: &[u8]) -> Vec<(&[u8], Option<&[u8]>)> {
        if from >= to {
            return Vec::new();
        }
        let (low, high) = (prefix_of(from), prefix_of(to));
        let tables = self.by_table.range((Bound::Included(low), Bound::Included(high)));
        let shown = tables.flat_map(|(_, newest)| self.table(*newest));
        let mut found: Vec<_> = shown.filter(|(key, _)| from <= *key && *key < to).collect();
        found.sort_unstable_by_key(|(key, _)| *key);
        found
    }

    /// The rows of a table, newest first.
    fn table(&self, newest: usize) -> impl Iterator<Item = (&[u8], Option<&[u8]>)> {
        let rows = iter::successors(self.rows.get(newest), |row| self.rows.get(row.previous?));
        let is_cancelled = |row: &Row| row.is_new && row.value.is_none();
        rows.filter(move |row| !row.is_removed && !is_cancelled(row)).map(|row| self.show(row))
    }

    #[inline]
    fn keep(&mut self, bytes: &[u8]) -> Range<usize> {
        let from = self.bytes.len();
        self.bytes.extend_from_slice(bytes);
        from..self.bytes.len()
    }

    #[inline]
    fn find(&self, hash: u64, key: &[u8]) -> Option<usize> {
        self.by_key.find(hash, |at| key_of(&self.bytes, &self.rows, *at) == key).copied()
    }

    fn show(&self, row: &Row) -> (&[u8], Option<&[u8]>) {
        let key = self.bytes.get(row.key.clone()).unwrap_or_default();
        (key, row.value.clone().and_then(|value| self.bytes.get(value)))
    }
}

impl<const N: usize> From<[(Vec<u8>, Option<Vec<u8>>); N]> for Writes {
    fn from(rows: [(Vec<u8>, Option<Vec<u8>>); N]) -> Self {
        let mut writes = Self::new();
        for (key, value) in rows {
            writes.insert(&key, value.as_deref());
        }
        writes
    }
}

impl PartialEq for Writes {
    fn eq(&self, other: &Self) -> bool {
        self.sorted() == other.sorted()
    }
}

impl Eq for Writes {}

impl fmt::Debug for Writes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.sorted()).finish()
    }
}

/// Unlike `hash_one`, this does not hash the key's length in a step of its own.
#[inline]
fn hash_of(builder: &DefaultHashBuilder, key: &[u8]) -> u64 {
    let mut hasher = builder.build_hasher();
    hasher.write(key);
    hasher.finish()
}

#[inline]
fn key_of<'b>(bytes: &'b [u8], rows: &[Row], at: usize) -> &'b [u8] {
    rows.get(at).and_then(|row| bytes.get(row.key.clone())).unwrap_or_default()
}

/// The start of a key; a shorter key, which belongs to no table, is padded with zeros. Keys in
/// order have their starts in order.
fn prefix_of(key: &[u8]) -> u64 {
    (0..PREFIX_BYTES).fold(0, |prefix, at| prefix << 8 | u64::from(*key.get(at).unwrap_or(&0)))
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    fn key() -> impl Strategy<Value = Vec<u8>> {
        // Few different bytes, so that keys repeat and share their starts; short ones too.
        prop::collection::vec(0_u8..3, 0..8)
    }

    proptest! {
        /// The same writes in an ordered map: every look-up and every range must agree.
        #[test]
        fn it_is_an_ordered_map(
            writes in prop::collection::vec((key(), prop::option::of(key())), 0..200),
            bounds in prop::collection::vec((key(), key()), 20),
        ) {
            let (mut kept, mut map) = (Writes::new(), BTreeMap::new());
            for (key, value) in &writes {
                kept.insert(key, value.as_deref());
                map.insert(key.clone(), value.clone());
            }
            let all: Vec<_> = map.iter().map(|(k, v)| (k.as_slice(), v.as_deref())).collect();
            prop_assert_eq!(kept.sorted(), all);
            for (from, to) in bounds {
                prop_assert_eq!(kept.get(&from), map.get(&from).map(Option::as_deref));
                let found = kept.range(&from, &to);
                let wanted: Vec<_> = map
                    .iter()
                    .filter(|(key, _)| from <= **key && **key < to)
                    .map(|(key, value)| (key.as_slice(), value.as_deref()))
                    .collect();
                prop_assert_eq!(found, wanted);
            }
        }
    }
}
