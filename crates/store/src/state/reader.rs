//! [`Read`] on a generation: a consistent view ([`Reader::frozen`]), or the current rows
//! ([`Reader::live`]).
//!
//! Invariant: rows come in key order over all column families; the caller does not see the
//! families.

use std::ops::ControlFlow;
use std::sync::Arc;

use ledger::PolicySet;
use ledger::table;
use ledger::{Direction, Fault, Read, Visit};
use minicbor::Decode;
use types::codec::decode;
use types::{Channel, Destination, NamespaceId};

use crate::engine::{DB, DBRawIterator, ReadOptions, SnapshotWithThreadMode, family};
use crate::error::{Context as _, StoreError};

use super::generation::{self, Generation, ROW_FAMILIES, family_of};
use super::hot::{self, CachedRow, Moment};

/// Reads rows of one generation.
pub(super) struct Reader<'g> {
    generation: &'g Generation,
    snapshot: Option<SnapshotWithThreadMode<'g, DB>>,
    point: ReadOptions,
    /// Whether reads fill the block cache.
    fills_cache: bool,
    /// That of the snapshot, if hot rows may come from their cache.
    moment: Option<Moment>,
}

impl<'g> Reader<'g> {
    /// The current rows; for the only writer.
    pub(super) fn live(generation: &'g Generation) -> Self {
        let point = ReadOptions::default();
        Self { generation, snapshot: None, point, fills_cache: true, moment: None }
    }

    /// A consistent view, whatever is written later.
    pub(super) fn frozen(generation: &'g Generation) -> Self {
        let before = generation.hot.moment();
        let snapshot = generation.db().snapshot();
        let moment = generation.hot.moment().filter(|after| Some(*after) == before);
        let mut point = ReadOptions::default();
        point.set_snapshot(&snapshot);
        Self { generation, snapshot: Some(snapshot), point, fills_cache: true, moment }
    }

    /// The same for large scans.
    pub(super) fn passing(generation: &'g Generation) -> Self {
        let mut reader = Self::frozen(generation);
        reader.point.fill_cache(false);
        (reader.fills_cache, reader.moment) = (false, None);
        reader
    }

    /// The entry up to which these rows are applied.
    pub(super) fn applied_index(&self) -> Result<Option<u64>, StoreError> {
        match self.moment.and_then(|moment| moment.applied) {
            Some(known) => Ok(Some(known)),
            None => generation::applied_index(self.generation.db(), &self.point),
        }
    }

    /// `None` if this reader must not use the cache of hot rows.
    fn cached(&self, key: &[u8]) -> Option<CachedRow> {
        let after = self.moment.map(|moment| moment.writes);
        (self.snapshot.is_none() || after.is_some()).then(|| self.generation.hot.get(key, after))
    }

    fn iterator(
        &self,
        at: usize,
        from: &[u8],
        to: &[u8],
        direction: Direction,
    ) -> DBRawIterator<'_> {
        let mut options = ReadOptions::default();
        options.fill_cache(self.fills_cache);
        if let Some(snapshot) = &self.snapshot {
            options.set_snapshot(snapshot);
        }
        options.set_iterate_lower_bound(from);
        options.set_iterate_upper_bound(to);
        let db = self.generation.db();
        let mut rows = db.raw_iterator_cf_opt(family(db, ROW_FAMILIES[at]), options);
        match direction {
            Direction::Ascending => rows.seek_to_first(),
            Direction::Descending => rows.seek_to_last(),
        }
        rows
    }
}

impl Read for Reader<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        match if hot::is_hot(key) { self.cached(key) } else { None } {
            None => Ok(self.stored(key)?),
            Some(CachedRow::Row(row)) => Ok(row),
            Some(CachedRow::Nothing { writes }) => {
                let row = self.stored(key)?;
                self.generation.hot.keep(writes, key, row.as_deref());
                Ok(row)
            }
        }
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        match if hot::is_usually_empty(from, to) { self.cached(from) } else { None } {
            None => self.scan_stored(from, to, direction, visit),
            Some(CachedRow::Row(_)) => Ok(()),
            Some(CachedRow::Nothing { writes }) => {
                let mut is_empty = true;
                self.scan_stored(from, to, direction, &mut |key, value| {
                    is_empty = false;
                    visit(key, value)
                })?;
                if is_empty {
                    self.generation.hot.keep(writes, from, None);
                }
                Ok(())
            }
        }
    }

    fn compiled(&self, namespace: NamespaceId, version: u64) -> Result<Arc<PolicySet>, Fault> {
        self.generation.policies.get_or(namespace, version, || {
            self.document(&table::policy_compiled(namespace, version), "policy set")
        })
    }

    fn destinations(
        &self,
        namespace: NamespaceId,
        version: u64,
    ) -> Result<Arc<Vec<Destination>>, Fault> {
        self.generation.destinations.get_or(namespace, version, || {
            self.document(&table::destinations(namespace, version), "destinations")
        })
    }

    fn channels(&self, namespace: NamespaceId, version: u64) -> Result<Arc<Vec<Channel>>, Fault> {
        self.generation.channels.get_or(namespace, version, || {
            self.document(&table::channels(namespace, version), "channels")
        })
    }
}

impl Reader<'_> {
    fn scan_stored(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        if from >= to {
            return Ok(());
        }
        let mut streams: Vec<_> =
            families_between(from, to).map(|at| self.iterator(at, from, to, direction)).collect();
        loop {
            for stream in &streams {
                self.noted(stream.status().context("scan rows"))?;
            }
            let keys = streams.iter().enumerate().filter_map(|(at, rows)| Some((rows.key()?, at)));
            let next = match direction {
                Direction::Ascending => keys.min(),
                Direction::Descending => keys.max(),
            };
            let Some((_, at)) = next else { return Ok(()) };
            let Some(stream) = streams.get_mut(at) else { return Ok(()) };
            if let Some((key, value)) = stream.item()
                && visit(key, value) == ControlFlow::Break(())
            {
                return Ok(());
            }
            match direction {
                Direction::Ascending => stream.next(),
                Direction::Descending => stream.prev(),
            }
        }
    }

    fn stored(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let db = self.generation.db();
        let rows = family(db, ROW_FAMILIES[family_of(key)]);
        self.noted(db.get_cf_opt(rows, key, &self.point).context("read a row"))
    }

    /// Returns what was read. A wrong checksum is recorded: the next caller need not find it again.
    fn noted<T>(&self, read: Result<T, StoreError>) -> Result<T, StoreError> {
        read.inspect_err(|error| {
            if error.is_corruption() {
                self.generation.damage.note(error.to_string());
            }
        })
    }

    /// A version that a head row names.
    fn document<T: for<'b> Decode<'b, ()>>(
        &self,
        key: &[u8],
        what: &'static str,
    ) -> Result<T, Fault> {
        let bytes =
            self.get(key)?.ok_or_else(|| Fault(format!("a version of the {what} is missing")))?;
        Ok(decode(&bytes, what)?)
    }
}

/// The families that can hold a key of the range; nearly always one.
fn families_between(from: &[u8], to: &[u8]) -> impl Iterator<Item = usize> {
    let mut wanted = [true; ROW_FAMILIES.len()];
    if let (Some((namespace, [low, ..])), Some((same, [high, rest @ ..]))) =
        (from.split_at_checked(4), to.split_at_checked(4))
        && namespace == same
    {
        wanted = [false; ROW_FAMILIES.len()];
        // A bound that ends with the table byte excludes the table.
        let high = if rest.is_empty() { high.saturating_sub(1) } else { *high };
        for table in *low..=high {
            wanted[family_of(&[0, 0, 0, 0, table])] = true;
        }
    }
    wanted.into_iter().enumerate().filter_map(|(at, wanted)| wanted.then_some(at))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn a_scan_opens_only_the_families_it_needs() {
        let cases: [(&[u8], &[u8], &[usize]); 9] = [
            (&[0, 0, 0, 1, 30], &[0, 0, 0, 1, 31], &[1]),
            (&[0, 0, 0, 1, 32], &[0, 0, 0, 1, 33], &[3]),
            (&[0, 0, 0, 0, 8, 5], &[0, 0, 0, 0, 8, 9], &[4]),
            (&[0, 0, 0, 0, 7, 5], &[0, 0, 0, 0, 7, 9], &[5]),
            (&[0, 0, 0, 1, 33], &[0, 0, 0, 1, 40, 1], &[0]),
            (&[0, 0, 0, 1, 31], &[0, 0, 0, 1, 32, 1], &[2, 3]),
            (&[0, 0, 0, 1], &[0, 0, 0, 2], &[0, 1, 2, 3, 4, 5, 6]),
            (&[0, 0, 0, 1, 30], &[0, 0, 0, 2, 31], &[0, 1, 2, 3, 4, 5, 6]),
            (&[], &[0xff; 16], &[0, 1, 2, 3, 4, 5, 6]),
        ];
        for (from, to, expected) in cases {
            assert_eq!(families_between(from, to).collect::<Vec<_>>(), expected, "{from:?} {to:?}");
        }
    }
}
