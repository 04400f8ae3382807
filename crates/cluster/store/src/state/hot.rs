//! In-memory cache of the rows that nearly every command reads: active policies, keys, principals,
//! counters, the accounts of budgets. A smaller part keeps the intents that callers have read.
//!
//! Promise: a cached row equals the one in the database; a write that changes it changes both.
//! Newer rows are in the [buffer](super::buffer), which is read first.
//! Invariant: a row that was read is cached only if nothing was written meanwhile, and a view uses
//! the cache only until the next write.

use ledger::forms::table::{self, Table};
use parking_lot::Mutex;

use super::row_map::RowMap;

/// Tables with few rows that are read all the time; accounts, which a submit reads twice; and their
/// chunks, the oldest of which is read whenever one is added.
const TABLES: [Table; 18] = [
    Table::Meta,
    Table::Namespaces,
    Table::Keys,
    Table::Agents,
    Table::SubmitCounters,
    Table::PolicyHead,
    Table::SettingsHead,
    Table::UsesRestrictions,
    Table::PhaseCounts,
    Table::DuplicateCount,
    Table::ApprovalWaits,
    Table::QuotaUse,
    Table::Freezes,
    Table::Breakers,
    Table::SecretWaits,
    Table::TwinIndex,
    Table::Accounts,
    Table::AccountChunks,
];
/// The encrypted tables in which a read of an intent looks. Callers poll their intents, and would
/// decrypt three pages each time. These rows are kept apart, so that they evict no hot row.
const VIEWED_TABLES: [Table; 5] =
    [Table::Intents, Table::Contents, Table::Leaves, Table::LeafDetails, Table::Previews];
/// Bytes of the namespace and the table, with which a key begins.
const PREFIX: usize = 5;
/// The memory that the cache may use. It is enough for a million accounts with five bookings each,
/// so that a submit costs the same whichever of them it books in.
const BYTES_MAX: usize = 256 * 1024 * 1024;
/// The memory for viewed rows, which is enough for about 20,000 small intents.
const VIEWED_BYTES_MAX: usize = 32 * 1024 * 1024;

/// Belongs to one generation.
pub(super) struct Hot(Mutex<RowCache>);

struct RowCache {
    hot: RowMap,
    viewed: RowMap,
    writes: u64,
    /// The database may be ahead of the cache.
    is_writing: bool,
    /// The entry of the last write.
    applied: Option<u64>,
}

/// The state between two writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Moment {
    pub(super) writes: u64,
    /// Unknown before the first write.
    pub(super) applied: Option<u64>,
}

/// What the cache knows about a row.
pub(super) enum CachedRow {
    /// Its value, or that it does not exist.
    Row(Option<Vec<u8>>),
    /// Nothing; the number of writes so far.
    Nothing { writes: u64 },
}

impl RowCache {
    fn rows_of(&mut self, key: &[u8]) -> &mut RowMap {
        if is_in(&VIEWED_TABLES, key) { &mut self.viewed } else { &mut self.hot }
    }
}

/// Whether the writer reads a row through the cache. It leaves out viewed rows, because every
/// submit looks for an intent that does not exist.
pub(super) fn is_hot(key: &[u8]) -> bool {
    is_in(&TABLES, key)
}

/// Whether a row is cached at all.
pub(super) fn is_cached(key: &[u8]) -> bool {
    is_hot(key) || is_in(&VIEWED_TABLES, key)
}

fn is_in(tables: &[Table], key: &[u8]) -> bool {
    key.get(PREFIX - 1).is_some_and(|table| tables.iter().any(|one| *one as u8 == *table))
}

/// Whether a range is all freezes of a namespace. They are looked for with every intent, and there
/// are few of them, so the whole range is cached as one row under its start.
pub(super) fn is_cached_range(from: &[u8], to: &[u8]) -> bool {
    from.len() == PREFIX && from[PREFIX - 1] == Table::Freezes as u8 && to == table::end_of(from)
}

impl Default for Hot {
    fn default() -> Self {
        let (hot, viewed) = (RowMap::new(BYTES_MAX), RowMap::new(VIEWED_BYTES_MAX));
        Self(Mutex::new(RowCache { hot, viewed, writes: 0, is_writing: false, applied: None }))
    }
}

impl Hot {
    /// `None` during a write.
    pub(super) fn moment(&self) -> Option<Moment> {
        let kept = self.0.lock();
        (!kept.is_writing).then_some(Moment { writes: kept.writes, applied: kept.applied })
    }

    /// Looks a hot row up, as it was after so many writes, or as it is now.
    pub(super) fn get(&self, key: &[u8], after: Option<u64>) -> CachedRow {
        let mut kept = self.0.lock();
        let writes = after.unwrap_or(kept.writes);
        let is_current = writes == kept.writes;
        match kept.rows_of(key).get(key) {
            Some(row) if is_current => CachedRow::Row(row.map(<[u8]>::to_vec)),
            _ => CachedRow::Nothing { writes },
        }
    }

    /// A write of the database begins.
    pub(super) fn writing(&self) {
        self.0.lock().is_writing = true;
    }

    /// Caches a row that was read after this many writes.
    pub(super) fn keep(&self, writes: u64, key: &[u8], row: Option<&[u8]>) {
        let mut kept = self.0.lock();
        if kept.writes != writes || kept.is_writing {
            return;
        }
        kept.rows_of(key).insert(key, row);
    }

    /// Updates the cache with the rows that were written up to this entry.
    pub(super) fn written(&self, rows: &[(&[u8], Option<&[u8]>)], applied: u64) {
        let mut kept = self.0.lock();
        (kept.writes, kept.is_writing, kept.applied) = (kept.writes + 1, false, Some(applied));
        for &(key, row) in rows {
            if key[PREFIX - 1] == Table::Freezes as u8 {
                kept.hot.remove(&key[..PREFIX]);
            }
            match row {
                Some(row) => kept.rows_of(key).update(key, row),
                None => _ = kept.rows_of(key).remove(key),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(hot: &Hot, key: &[u8]) -> Option<Option<Vec<u8>>> {
        match hot.get(key, None) {
            CachedRow::Row(row) => Some(row),
            CachedRow::Nothing { .. } => None,
        }
    }

    #[test]
    fn a_kept_row_follows_its_writes() {
        let key = [0, 0, 0, 0, Table::Meta as u8, 3];
        let hot = Hot::default();
        assert!(is_hot(&key) && !is_hot(&[0, 0, 0, 0, Table::Leaves as u8]) && !is_hot(&[]));
        let CachedRow::Nothing { writes } = hot.get(&key, None) else {
            panic!("nothing is kept yet")
        };
        hot.keep(writes, &key, None);
        assert_eq!(row(&hot, &key), Some(None), "known to be absent");
        hot.written(&[(&key, Some(&[1]))], 1);
        assert_eq!(row(&hot, &key), Some(Some(vec![1])));
        hot.written(&[(&key, None)], 1);
        assert_eq!(row(&hot, &key), None, "a deleted row takes no memory");
    }

    #[test]
    fn a_row_read_before_a_write_is_not_kept_after_it() {
        let key = [0, 0, 0, 0, Table::Meta as u8, 4];
        let hot = Hot::default();
        let CachedRow::Nothing { writes } = hot.get(&key, None) else {
            panic!("nothing is kept yet")
        };
        hot.writing();
        hot.keep(writes, &key, Some(b"old or new"));
        assert_eq!((hot.moment(), row(&hot, &key)), (None, None));
        hot.written(&[], 1);
        hot.keep(writes, &key, Some(b"old"));
        assert_eq!(row(&hot, &key), None);
    }
}
