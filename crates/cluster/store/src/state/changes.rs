//! Turns row writes of the ledger into writes of the database, in the format that it has.
//!
//! Invariant: a row is stored in one place. Writing it encrypted deletes its plain form, and a
//! page is always written whole.

use std::borrow::Cow;

use crate::engine::{DB, ReadOptions, WriteBatch, family};
use crate::error::{Context as _, StoreError};

use super::generation::{Generation, META};
use super::layout::{self, Form, Paging, ROW_FAMILIES, SINGLES, family_of};
use super::page::{self, Page, SLOTS, Slot};

/// The most bytes that a batch has around a row under 16 KiB.
const ROW_FRAME_BYTES: usize = 5;

/// A key with its new value, or with `None` if it is deleted.
pub(super) type Row<'w> = (&'w [u8], Option<&'w [u8]>);

struct Change<'w> {
    /// A position in [`ROW_FAMILIES`], or `None` for [`META`].
    family: Option<usize>,
    key: Cow<'w, [u8]>,
    value: Option<Cow<'w, [u8]>>,
}

/// The content of one atomic write.
#[derive(Default)]
pub(super) struct Changes<'w> {
    all: Vec<Change<'w>>,
    bytes: usize,
}

impl<'w> Changes<'w> {
    /// Adds rows that are in key order. The caller is the only writer until they are stored.
    pub(super) fn add_rows(
        &mut self,
        generation: &Generation,
        rows: &[Row<'w>],
    ) -> Result<(), StoreError> {
        let (is_encrypted, has_plain) = (generation.is_encrypted(), generation.has_plain_rows());
        let mut paged = Vec::with_capacity(rows.len());
        self.all.reserve(rows.len());
        for &(key, value) in rows {
            assert!(key.first() < Some(&SINGLES), "no namespace has so high a number");
            let form = if is_encrypted { layout::form_of(key) } else { Form::Plain };
            let family = Some(family_of(key));
            match form {
                Form::Plain => self.push(family, key.into(), value.map(Cow::Borrowed)),
                Form::Single => self.add_single(generation, key, value),
                Form::Paged(paging) => paged.push((paging, (key, value))),
            }
            if has_plain && form != Form::Plain {
                self.push(family, key.into(), None);
            }
        }
        let same_page = |(paging, (key, _)): &(Paging, Row<'_>), (_, (other, _)): &(_, Row<'_>)| {
            paging.joins(key, other)
        };
        paged.chunk_by(same_page).try_for_each(|rows| self.add_page(generation, rows))
    }

    fn add_single(&mut self, generation: &Generation, key: &[u8], value: Option<&[u8]>) {
        let place = layout::within(SINGLES, key);
        let sealed = value.map(|value| page::seal(&generation.keys, &place, value));
        self.add_stored(family_of(key), place, sealed);
    }

    /// Merges rows into the page that they all belong to.
    fn add_page(
        &mut self,
        generation: &Generation,
        rows: &[(Paging, Row<'_>)],
    ) -> Result<(), StoreError> {
        let Some(&(paging, (first, _))) = rows.first() else { return Ok(()) };
        let (family, place) = (family_of(first), paging.page_of(first));
        let before = stored_page(generation, family, &place, &generation.current)?;
        let mut slots: [Slot<'_>; SLOTS] = std::array::from_fn(|slot| before.slot(slot));
        for &(_, (key, value)) in rows {
            let new = Slot::of(value);
            let old = std::mem::replace(&mut slots[paging.slot_of(key)], new);
            if new == Slot::Outside {
                self.add_single(generation, key, value);
            } else if old == Slot::Outside {
                self.add_single(generation, key, None);
            }
        }
        let sealed = page::seal_page(&generation.keys, &place, &slots);
        self.add_stored(family, place, sealed);
        Ok(())
    }

    /// Adds a key and a value as they are in the database.
    pub(super) fn add_stored(&mut self, family: usize, key: Vec<u8>, value: Option<Vec<u8>>) {
        self.push(Some(family), key.into(), value.map(Cow::Owned));
    }

    /// Adds one of this node's own values.
    pub(super) fn add_meta(&mut self, key: &'static [u8], value: Option<Vec<u8>>) {
        self.push(None, key.into(), value.map(Cow::Owned));
    }

    fn push(&mut self, family: Option<usize>, key: Cow<'w, [u8]>, value: Option<Cow<'w, [u8]>>) {
        self.bytes += ROW_FRAME_BYTES + key.len() + value.as_ref().map_or(0, |value| value.len());
        self.all.push(Change { family, key, value });
    }

    /// About how large the batch is.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn batch(&self, db: &DB) -> WriteBatch {
        let (rows, meta) = (ROW_FAMILIES.map(|name| family(db, name)), family(db, META));
        let mut batch = WriteBatch::with_capacity_bytes(self.bytes + 64);
        for Change { family, key, value } in &self.all {
            let family = family.map_or(meta, |at| rows[at]);
            match value {
                Some(value) => batch.put_cf(family, key, value),
                None => batch.delete_cf(family, key),
            }
        }
        batch
    }
}

/// Reads and decrypts a page. One that is not stored is empty.
pub(super) fn stored_page(
    generation: &Generation,
    at: usize,
    place: &[u8],
    options: &ReadOptions,
) -> Result<Page, StoreError> {
    let db = generation.db();
    let found = db.get_pinned_cf_opt(family(db, ROW_FAMILIES[at]), place, options);
    match found.context("read a row")? {
        Some(sealed) => Page::open(&generation.keys, place, &sealed),
        None => Ok(Page::default()),
    }
}
