//! A map of rows with a limit on its memory, in which the cache of hot rows keeps them.
//!
//! It is divided into shards, so that growing or evicting never touches more than a few thousand
//! rows. Invariant: a look-up finds the last value that was put under its key, or nothing.

use std::hash::BuildHasher as _;

use hashbrown::{DefaultHashBuilder, HashTable};

const SHARDS: usize = 256;
/// What a row takes besides its key and value: its slot in a half-empty table, and the allocator's
/// rounding.
const ROW_OVERHEAD_BYTES: usize = 64;
/// A full shard evicts one in this many rows.
const EVICTS_ONE_IN: u64 = 8;

/// Rows by their keys. A row without a value is known not to exist.
pub(super) struct RowMap {
    shards: Vec<Shard>,
    hasher: DefaultHashBuilder,
    shard_bytes_max: usize,
}

#[derive(Default)]
struct Shard {
    rows: HashTable<Row>,
    bytes: usize,
    /// The rows that eviction has looked at so far.
    considered: u64,
}

/// The key and the value share one allocation, which saves memory and a cache miss.
struct Row {
    bytes: Box<[u8]>,
    key_bytes: u16,
    exists: bool,
}

impl RowMap {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self {
            shards: std::iter::repeat_with(Shard::default).take(SHARDS).collect(),
            hasher: DefaultHashBuilder::default(),
            shard_bytes_max: bytes_max / SHARDS,
        }
    }

    pub(super) fn get(&self, key: &[u8]) -> Option<Option<&[u8]>> {
        let (shard, hash) = self.locate(key);
        self.shards[shard].rows.find(hash, |row| row.key() == key).map(Row::value)
    }

    /// Adds or replaces a row, and evicts others if there is no room for it.
    pub(super) fn insert(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.remove(key);
        self.add(key, value);
    }

    /// Replaces the value of a row, if the map has that row.
    pub(super) fn update(&mut self, key: &[u8], value: &[u8]) {
        if self.remove(key) {
            self.add(key, Some(value));
        }
    }

    /// Returns whether the map had the row.
    pub(super) fn remove(&mut self, key: &[u8]) -> bool {
        let (shard, hash) = self.locate(key);
        let shard = &mut self.shards[shard];
        let Ok(found) = shard.rows.find_entry(hash, |row| row.key() == key) else { return false };
        shard.bytes -= found.remove().0.size();
        true
    }

    /// Adds a row that the map does not have, unless it is larger than a shard.
    fn add(&mut self, key: &[u8], value: Option<&[u8]>) {
        let Some(row) = Row::new(key, value) else { return };
        let Some(others_max) = self.shard_bytes_max.checked_sub(row.size()) else { return };
        let (shard, hash) = self.locate(key);
        let (shard, hasher) = (&mut self.shards[shard], &self.hasher);
        while shard.bytes > others_max {
            shard.evict();
        }
        shard.bytes += row.size();
        shard.rows.insert_unique(hash, row, |row| hasher.hash_one(row.key()));
    }

    /// The shard and the hash of a key. A table uses the lowest and the highest bits of the hash,
    /// so the shard is chosen by bits in between.
    fn locate(&self, key: &[u8]) -> (usize, u64) {
        let hash = self.hasher.hash_one(key);
        (usize::from(hash.to_le_bytes()[5]) % SHARDS, hash)
    }
}

impl Shard {
    /// Evicts rows at random: their order is that of their hashes. A busy row is soon read again.
    fn evict(&mut self) {
        let Self { rows, bytes, considered } = self;
        rows.retain(|row| {
            *considered += 1;
            let is_evicted = considered.is_multiple_of(EVICTS_ONE_IN);
            if is_evicted {
                *bytes -= row.size();
            }
            !is_evicted
        });
    }
}

impl Row {
    fn new(key: &[u8], value: Option<&[u8]>) -> Option<Self> {
        Some(Self {
            key_bytes: key.len().try_into().ok()?,
            bytes: [key, value.unwrap_or_default()].concat().into(),
            exists: value.is_some(),
        })
    }

    fn key(&self) -> &[u8] {
        &self.bytes[..usize::from(self.key_bytes)]
    }

    fn value(&self) -> Option<&[u8]> {
        self.exists.then(|| &self.bytes[usize::from(self.key_bytes)..])
    }

    fn size(&self) -> usize {
        self.bytes.len() + ROW_OVERHEAD_BYTES
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    fn bytes_used(map: &RowMap) -> usize {
        map.shards.iter().flat_map(|shard| &shard.rows).map(Row::size).sum()
    }

    #[test]
    fn rows_are_evicted_only_when_the_map_is_full() {
        let (room, value) = (100 * SHARDS, [7; 28]);
        let mut map = RowMap::new(room * (8 + value.len() + ROW_OVERHEAD_BYTES));
        let mut fill = |rows: usize| {
            let keys = || (0..rows as u64).map(u64::to_be_bytes);
            keys().for_each(|key| map.insert(&key, Some(&value)));
            keys().filter(|key| map.get(key) == Some(Some(&value[..]))).count()
        };
        assert_eq!(fill(room / 8), room / 8);
        let kept = fill(4 * room);
        assert!((room * 8 / 10..=room).contains(&kept), "{kept} of {room}");
    }

    proptest! {
        /// A shard has room for two or three rows, and some rows are larger than a shard.
        #[test]
        fn a_row_is_current_or_unknown(
            steps in prop::collection::vec((0..4_u8, 0..600_u16, 0..200_usize), 0..2_000),
        ) {
            let bytes_max = 240 * SHARDS;
            let (mut map, mut stored) = (RowMap::new(bytes_max), BTreeMap::new());
            for (action, key, length) in steps {
                let (key, value) = (key.to_be_bytes(), vec![action; length]);
                match action {
                    0 => map.insert(&key, Some(&value)),
                    1 => map.update(&key, &value),
                    2 => map.insert(&key, None),
                    _ => _ = map.remove(&key),
                }
                stored.insert(key, (action < 2).then_some(value));
            }
            for (key, value) in &stored {
                prop_assert!(map.get(key).is_none_or(|found| found == value.as_deref()));
            }
            let counted: usize = map.shards.iter().map(|shard| shard.bytes).sum();
            prop_assert_eq!(counted, bytes_used(&map));
            prop_assert!(counted <= bytes_max);
        }
    }
}
