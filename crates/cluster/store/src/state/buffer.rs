//! The rows of the newest entries, which wait in memory to be stored together.
//!
//! Most rows are replaced or deleted within milliseconds, and a page is encrypted once for all of
//! its rows. A crash loses the buffer, just as it loses the database's unflushed rows.
//! Invariant: the state is the buffer over the database. The database changes only to what the
//! buffer has, or while that is empty, so a reader may keep a buffer that is being stored.

use std::sync::Arc;

use ledger::forms::table::{self, Meta};
use ledger::forms::{Chores, Writes};
use parking_lot::Mutex;

/// The most keys and bytes in the buffer. A scan looks at each buffered row of its tables, and the
/// entry that finds the buffer full waits while it is stored.
const KEYS_MAX: usize = if platform::IS_SIMULATED { 256 } else { 4_096 };
const BYTES_MAX: usize = 1024 * 1024;

/// Belongs to one generation. Only the holder of the store's write lock changes it.
#[derive(Default)]
pub(super) struct Buffer(Mutex<Arc<Buffered>>);

/// The content of the buffer at one moment.
#[derive(Clone, Default)]
pub(super) struct Buffered {
    pub(super) rows: Writes,
    /// The last entry in it, or `None` if it is empty.
    pub(super) applied: Option<u64>,
}

impl Buffer {
    /// The current content, which later writes leave as it is.
    pub(super) fn content(&self) -> Arc<Buffered> {
        self.0.lock().clone()
    }

    /// The same, with the result of a function during which the content does not change.
    pub(super) fn content_with<T>(&self, during: impl FnOnce() -> T) -> (Arc<Buffered>, T) {
        let content = self.0.lock();
        (content.clone(), during())
    }

    /// Adds writes if there is room for them and they may wait, and returns whether it did.
    pub(super) fn add(&self, writes: &Writes, applied: u64) -> bool {
        let mut content = self.0.lock();
        let has_room = content.rows.key_count() + writes.key_count() <= KEYS_MAX
            && content.rows.byte_count() + writes.byte_count() <= BYTES_MAX;
        if !has_room || changes_files(writes) {
            return false;
        }
        // This copies the content if a reader still has it. Few reads are that long.
        let content = Arc::make_mut(&mut content);
        content.rows.append(writes);
        content.applied = Some(applied);
        true
    }

    /// Empties it, once the database has its rows.
    pub(super) fn clear(&self) {
        // Growing would hash every key again, and the load is probably the same as just now.
        let (last, mut next) = (self.content(), Buffered::default());
        next.rows.reserve(last.rows.key_count(), last.rows.byte_count());
        *self.0.lock() = Arc::new(next);
    }
}

/// Whether writes begin a format, a rotation or an erasure, which is recorded together with them.
fn changes_files(writes: &Writes) -> bool {
    writes.chores != Chores::default() || writes.get(&table::meta(Meta::FeatureLevel)).is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_refuses_writes_beyond_either_limit() {
        let accepted = |write: fn(u64) -> Writes| {
            let buffer = Buffer::default();
            (0..10_000).take_while(|index| buffer.add(&write(*index), *index)).count()
        };
        assert_eq!(accepted(|index| [(index.to_be_bytes().into(), None)].into()), KEYS_MAX);
        // A value that was replaced still takes memory.
        assert_eq!(accepted(|_| [(Vec::new(), Some(vec![0; 1_024]))].into()), BYTES_MAX / 1_024);
    }
}
