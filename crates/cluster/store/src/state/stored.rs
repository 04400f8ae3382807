//! [`Read`] on the database of a generation and its cache, without the buffer.
//!
//! Invariant: the caller sees neither column families nor the forms of rows. A row is looked for in
//! its plain form first, so it is found even while a rewrite moves it to its encrypted form.

use std::cell::RefCell;
use std::ops::ControlFlow;

use ledger::forms::Fault;
use ledger::query::{Direction, Read, Visit};
use minicbor::bytes::ByteVec;
use types::codec::{decode, encode};

use crate::engine::{DB, DBRawIterator, ReadOptions, SnapshotWithThreadMode, family};
use crate::error::{Context as _, StoreError};

use super::changes::stored_page;
use super::generation::{self, Generation};
use super::hot::{self, CachedRow, Moment};
use super::layout::{self, Form, Paging, ROW_FAMILIES, SINGLES, family_of};
use super::page::{self, Page, Slot};
use super::scan::{self, Kind, Span, Stream};

/// A page with its key in the database.
type LastPage = Option<Box<(Vec<u8>, Page)>>;

/// Reads the stored rows of one generation.
pub(super) struct Stored<'g> {
    generation: &'g Generation,
    snapshot: Option<SnapshotWithThreadMode<'g, DB>>,
    /// The options of look-ups in the snapshot.
    point: Option<ReadOptions>,
    /// Whether reads fill the block cache.
    fills_cache: bool,
    /// That of the snapshot, if hot rows may come from their cache.
    moment: Option<Moment>,
    /// Whether rows of encrypted tables may still be plain.
    has_plain_rows: bool,
    /// The page of each family that was read last. The next row is often in it too.
    pages: RefCell<[LastPage; ROW_FAMILIES.len()]>,
}

impl<'g> Stored<'g> {
    /// The current rows; for the only writer, between two of its writes.
    pub(super) fn live(generation: &'g Generation) -> Self {
        Self {
            generation,
            snapshot: None,
            point: None,
            fills_cache: true,
            moment: None,
            has_plain_rows: generation.has_plain_rows(),
            pages: RefCell::default(),
        }
    }

    /// A consistent view, whatever is written later.
    pub(super) fn frozen(generation: &'g Generation) -> Self {
        // Before the snapshot: once there are no plain rows, no later snapshot has any.
        let live = Self::live(generation);
        let before = generation.hot.moment();
        let snapshot = generation.db().snapshot();
        let moment = generation.hot.moment().filter(|after| Some(*after) == before);
        let mut point = ReadOptions::default();
        point.set_snapshot(&snapshot);
        Self { snapshot: Some(snapshot), point: Some(point), moment, ..live }
    }

    /// The same for large scans.
    pub(super) fn passing(generation: &'g Generation) -> Self {
        let mut reader = Self::frozen(generation);
        if let Some(point) = &mut reader.point {
            point.fill_cache(false);
        }
        (reader.fills_cache, reader.moment) = (false, None);
        reader
    }

    /// The entry up to which these rows are applied.
    pub(super) fn applied_index(&self) -> Result<Option<u64>, StoreError> {
        match self.moment.and_then(|moment| moment.applied) {
            Some(known) => Ok(Some(known)),
            None => generation::applied_index(self.generation.db(), self.options()),
        }
    }

    /// `None` if this reader must not use the cache of hot rows.
    fn cached(&self, key: &[u8]) -> Option<CachedRow> {
        let after = self.moment.map(|moment| moment.writes);
        (self.snapshot.is_none() || after.is_some()).then(|| self.generation.hot.get(key, after))
    }

    fn options(&self) -> &ReadOptions {
        self.point.as_ref().unwrap_or(&self.generation.current)
    }

    fn iterator(&self, at: usize, (from, to): (Vec<u8>, Vec<u8>)) -> DBRawIterator<'_> {
        let mut options = ReadOptions::default();
        options.fill_cache(self.fills_cache);
        if let Some(snapshot) = &self.snapshot {
            options.set_snapshot(snapshot);
        }
        options.set_iterate_lower_bound(from);
        options.set_iterate_upper_bound(to);
        let db = self.generation.db();
        db.raw_iterator_cf_opt(family(db, ROW_FAMILIES[at]), options)
    }
}

impl Read for Stored<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        let is_cached =
            if self.snapshot.is_some() { hot::is_cached(key) } else { hot::is_hot(key) };
        match if is_cached { self.cached(key) } else { None } {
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
        let span = Span { from, to, direction };
        let cached = if hot::is_cached_range(from, to) { self.cached(from) } else { None };
        let mut rows: Vec<(ByteVec, ByteVec)> = Vec::new();
        match cached {
            None => return Ok(self.scan_stored(span, visit)?),
            Some(CachedRow::Row(None)) => {}
            Some(CachedRow::Row(Some(bytes))) => rows = decode(&bytes, "cached range")?,
            Some(CachedRow::Nothing { writes }) => {
                let ascending = Span { direction: Direction::Ascending, ..span };
                self.scan_stored(ascending, &mut |key, value| {
                    rows.push((key.to_vec().into(), value.to_vec().into()));
                    ControlFlow::Continue(())
                })?;
                let bytes = (!rows.is_empty()).then(|| encode(&rows));
                self.generation.hot.keep(writes, from, bytes.as_deref());
            }
        }
        if direction == Direction::Descending {
            rows.reverse();
        }
        _ = rows.iter().try_for_each(|(key, value)| visit(key, value));
        Ok(())
    }
}

impl Stored<'_> {
    fn scan_stored(&self, span: Span<'_>, visit: &mut Visit<'_>) -> Result<(), StoreError> {
        if span.from >= span.to {
            return Ok(());
        }
        let (ranges, keys) = (span.ranges(), &self.generation.keys);
        let mut streams = Vec::new();
        for (kind, is_needed) in [
            (Kind::Plain, ranges.plain || self.has_plain_rows),
            (Kind::Singles, ranges.singles),
            (Kind::Pages, ranges.pages),
        ] {
            if is_needed && (kind == Kind::Plain || self.generation.is_encrypted()) {
                for at in (0..ROW_FAMILIES.len()).filter(|at| ranges.families[*at]) {
                    let stored = self.iterator(at, span.bounds(kind));
                    streams.push(self.noted(Stream::begin(stored, kind, span, keys))?);
                }
            }
        }
        self.noted(scan::merge(&mut streams, span, keys, visit))
    }

    fn stored(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let (form, at) = (layout::form_of(key), family_of(key));
        if form == Form::Plain || self.has_plain_rows {
            let db = self.generation.db();
            let found = db.get_cf_opt(family(db, ROW_FAMILIES[at]), key, self.options());
            let found = self.noted(found.context("read a row"))?;
            if found.is_some() || !self.generation.is_encrypted() {
                return Ok(found);
            }
        }
        match form {
            Form::Plain => Ok(None),
            Form::Single => self.noted(self.single(key)),
            Form::Paged(paging) => self.noted(self.paged(paging, key)),
        }
    }

    fn single(&self, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let (db, place) = (self.generation.db(), layout::within(SINGLES, key));
        let rows = family(db, ROW_FAMILIES[family_of(key)]);
        let found = db.get_pinned_cf_opt(rows, &place, self.options()).context("read a row")?;
        found.map(|sealed| page::open(&self.generation.keys, &place, &sealed)).transpose()
    }

    fn paged(&self, paging: Paging, key: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let at = family_of(key);
        let mut pages = self.pages.borrow_mut();
        // Without a snapshot, a plain row may have moved into the page since that was read.
        let may_reuse = self.snapshot.is_some() || !self.has_plain_rows;
        let last = match pages[at].take() {
            Some(last) if may_reuse && paging.joins(key, &last.0[1..]) => last,
            _ => {
                let place = paging.page_of(key);
                let page = stored_page(self.generation, at, &place, self.options())?;
                Box::new((place, page))
            }
        };
        match pages[at].insert(last).1.slot(paging.slot_of(key)) {
            Slot::Empty => Ok(None),
            Slot::Row(row) => Ok(Some(row.to_vec())),
            Slot::Outside => self.single(key),
        }
    }

    /// Returns what was read. Damage is recorded: the next caller need not find it again.
    fn noted<T>(&self, read: Result<T, StoreError>) -> Result<T, StoreError> {
        read.inspect_err(|error| self.generation.damage.note_error(error))
    }
}
