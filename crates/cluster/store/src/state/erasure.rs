//! Erasure from files: what a redaction removed from rows stays in older table files, in snapshots
//! and in the log until they are rewritten.
//!
//! Promise: the debt is recorded in the same write as the redaction, travels with snapshots, and is
//! cleared only after the files are gone.

use failpoints::crash_point;
use ledger::forms::table::{self, Meta};
use ledger::forms::{Chores, Writes};
use ledger::query::Read as _;
use minicbor::{Decode, Encode};
use types::LogTime;
use types::codec::{decode, encode};

use crate::error::StoreError;
use crate::files;

use super::changes::Changes;
use super::generation::{self, Generation};
use super::reader::Reader;
use super::{AppliedMeta, StateStore, incoming};

const META_ERASURE: &[u8] = b"erasure";

/// Data that is gone from the rows of a node, but not yet from its files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Unerased {
    /// The log time at which the oldest of it was erased from the rows.
    #[n(0)]
    pub since: LogTime,
    /// It includes plain rows or retired keys, whose removal an operator is waiting for.
    #[n(1)]
    pub is_urgent: bool,
}

impl Unerased {
    fn with(self, other: Option<Self>) -> Self {
        let other = other.unwrap_or(self);
        Self { since: self.since.min(other.since), is_urgent: self.is_urgent || other.is_urgent }
    }
}

/// The stored record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
struct Record {
    #[n(0)]
    unerased: Option<Unerased>,
    /// The index of the last write that erased something, or 0.
    #[n(1)]
    last_erasure: u64,
    /// The same for rotations.
    #[n(2)]
    last_rotation: u64,
}

/// What the files of a node still contain.
#[derive(Debug, Default)]
pub(super) struct Erasure {
    record: Record,
    /// The part that was added since [`StateStore::erase_from_tables`] last began.
    later: Option<Unerased>,
    is_stored: bool,
}

impl Erasure {
    /// Builds that kept no record may have redacted anything.
    pub(super) fn of(generation: &Generation) -> Result<Self, StoreError> {
        if let Some(record) = generation::own_value(generation.db(), META_ERASURE)? {
            return Ok(Self { record, later: record.unerased, is_stored: true });
        }
        let mut erasure = Self::default();
        if let Some(applied) = generation.applied()? {
            erasure.add(Unerased { since: time_of(generation)?, is_urgent: false });
            erasure.record.last_erasure = applied.index;
        }
        Ok(erasure)
    }

    fn add(&mut self, more: Unerased) {
        self.record.unerased = Some(more.with(self.record.unerased));
        self.later = Some(more.with(self.later));
    }

    fn store(&mut self, changes: &mut Changes<'_>) {
        changes.add_meta(META_ERASURE, Some(encode(&self.record)));
        self.is_stored = true;
    }

    /// Records the chores of a write.
    pub(super) fn note(&mut self, writes: &Writes, index: u64, changes: &mut Changes<'_>) {
        let Chores { erasure, rotation } = writes.chores;
        if erasure || rotation {
            let time = writes.get(&table::meta(Meta::LogTime)).flatten();
            let since = time.and_then(|time| decode(time, "log time").ok()).unwrap_or_default();
            self.add(Unerased { since, is_urgent: false });
            self.record.last_erasure = index;
        }
        if rotation {
            self.record.last_rotation = index;
        }
        if erasure || rotation || !self.is_stored {
            self.store(changes);
        }
    }

    /// A rewrite has ended, and the files still have what it replaced.
    pub(super) fn hasten(
        &mut self,
        generation: &Generation,
        changes: &mut Changes<'_>,
    ) -> Result<(), StoreError> {
        self.add(Unerased { since: time_of(generation)?, is_urgent: true });
        self.store(changes);
        Ok(())
    }

    /// The debt of a node that replaces `old` by `new`, stored durably in `new`. The node's log and
    /// older snapshots remain, and contain whatever the entries that it skips have erased.
    pub(super) fn after_install(
        &self,
        (old, applied): (&Generation, Option<&AppliedMeta>),
        new: &Generation,
    ) -> Result<Self, StoreError> {
        let mut next = Self::of(new)?;
        let (index, since) = match applied {
            Some(applied) => (applied.index, time_of(old)?),
            None => (0, time_of(new)?),
        };
        let Record { last_erasure, last_rotation, .. } = next.record;
        let is_urgent = applied.is_some() && last_rotation > index;
        let skipped = (last_erasure > index).then_some(Unerased { since, is_urgent });
        skipped.into_iter().chain(self.record.unerased).for_each(|more| next.add(more));
        let mut changes = Changes::default();
        next.store(&mut changes);
        new.store(changes)?;
        generation::flush(new.db())?;
        Ok(next)
    }
}

fn time_of(generation: &Generation) -> Result<LogTime, StoreError> {
    let row = Reader::live(generation).get(&table::meta(Meta::LogTime));
    let row = row.map_err(|fault| StoreError::damaged(fault.0))?;
    Ok(row.map(|row| decode(&row, "log time")).transpose()?.unwrap_or_default())
}

impl StateStore {
    /// What the files of this node still contain, although its rows do not.
    #[must_use]
    pub fn unerased(&self) -> Option<Unerased> {
        self.written.lock().erasure.record.unerased
    }

    /// Whether plain rows or older keys may still be in the files of this node, after encryption
    /// has begun or a rotation was requested.
    #[must_use]
    pub fn is_rewriting(&self) -> bool {
        let written = self.written.lock();
        let unerased = written.erasure.record.unerased;
        written.pass.is_some() || unerased.is_some_and(|unerased| unerased.is_urgent)
    }

    /// The first step of an erasure: rewrites every table file, which takes time in proportion to
    /// the state. It does not begin unless the disk's reserve stays free. Returns the index up to
    /// which this erasure covers the log.
    ///
    /// # Errors
    /// If the disk has no room for it, or a file was not rewritten. It can be tried again.
    pub fn erase_from_tables(&self, reserve_bytes: u64) -> Result<Option<u64>, StoreError> {
        let (generation, applied) = {
            let mut written = self.written.lock();
            written.erasure.later = None;
            (self.generation(), written.applied.as_ref().map(|applied| applied.index))
        };
        self.rewrite_tables(&generation, reserve_bytes)?;
        crash_point("erasure.tables");
        Ok(applied)
    }

    /// The last step, after the log was erased: replaces all snapshots by a new one, and clears the
    /// debt up to the first step. The caller makes sure that no snapshot is being received.
    ///
    /// # Errors
    /// If the disk refuses. The erasure has to begin again then.
    pub fn finish_erasure(&self) -> Result<(), StoreError> {
        files::remove(&incoming::dir(&self.data_dir))?;
        self.replace_snapshots()?;
        crash_point("erasure.snapshots");
        {
            let mut written = self.written.lock();
            let mut changes = Changes::default();
            written.erasure.record.unerased = written.erasure.later;
            written.erasure.store(&mut changes);
            self.generation().store(changes)?;
        }
        self.flush()
    }
}
