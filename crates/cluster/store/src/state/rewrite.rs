//! The background pass that encrypts plain rows, and encrypts others again after a key rotation.
//!
//! Promise: no step changes a row of the ledger, and a crash only makes the pass begin again.
//! Invariant: writes use the newest key and form, so nothing old appears behind the pass. Older
//! keys are dropped only when it has ended.

use std::sync::Arc;

use failpoints::crash_point;
use ledger::forms::table;
use minicbor::{Decode, Encode};
use types::codec::encode;

use crate::engine::{DB, ReadOptions, family};
use crate::error::{Context as _, StoreError};
use crate::keyring::{KeyNumber, key_number};

use super::changes::Changes;
use super::generation::{self, Generation};
use super::layout::{self, Form, PREFIX_BYTES, ROW_FAMILIES, SINGLES};
use super::{StateStore, Written, page};

const META_REWRITE: &[u8] = b"rewrite";

/// The most rows and bytes of one step. Applying entries waits for a step.
const STEP_ROWS_MAX: usize = if platform::IS_SIMULATED { 32 } else { 512 };
const STEP_BYTES_MAX: usize = 512 * 1024;

/// A pass that has not ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(super) struct Rewrite {
    /// Every value is to be encrypted with this key or a newer one.
    #[n(0)]
    first_key: KeyNumber,
    /// Some rows are still in the form that they had before format 11.
    #[n(1)]
    pub(super) has_plain_rows: bool,
}

/// A pass with the cursor at which it continues.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Pass {
    rewrite: Rewrite,
    cursor: Cursor,
}

/// A key in the database.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct Cursor {
    family: usize,
    key: Vec<u8>,
}

impl Rewrite {
    pub(super) fn stored(db: &DB) -> Result<Option<Self>, StoreError> {
        generation::own_value(db, META_REWRITE)
    }

    /// Whether the value under a key in the database has to be written again.
    fn concerns(self, key: &[u8], value: &[u8]) -> bool {
        if is_sealed(key) {
            key_number(value) < Some(self.first_key)
        } else {
            layout::form_of(key) != Form::Plain
        }
    }
}

impl Pass {
    /// The pass that a generation was left in.
    pub(super) fn resumed(generation: &Generation) -> Result<Option<Self>, StoreError> {
        let rewrite = Rewrite::stored(generation.db())?;
        Ok(rewrite.map(|rewrite| Self { rewrite, cursor: Cursor::default() }))
    }

    /// Switches to a new key, and adds the record of a pass that moves everything to it.
    pub(super) fn begin(generation: &Generation, changes: &mut Changes<'_>) -> Self {
        let has_plain_rows = generation.has_plain_rows();
        let rewrite = Rewrite { first_key: generation.keys.renew(), has_plain_rows };
        changes.add_meta(META_REWRITE, Some(encode(&rewrite)));
        Self { rewrite, cursor: Cursor::default() }
    }

    /// The next keys to rewrite, all in the family of its cursor, and the cursor after them. This
    /// takes no lock, because it may have to skip many deleted rows.
    fn look_ahead(&self, db: &DB) -> Result<(Vec<Vec<u8>>, Cursor), StoreError> {
        let Cursor { family: at, key: from } = &self.cursor;
        let mut options = ReadOptions::default();
        options.fill_cache(false);
        options.set_iterate_lower_bound(from.clone());
        let mut rows = db.raw_iterator_cf_opt(family(db, ROW_FAMILIES[*at]), options);
        rows.seek_to_first();
        let (mut keys, mut seen, mut bytes) = (Vec::new(), 0, 0);
        while let Some((key, value)) = rows.item() {
            if seen >= STEP_ROWS_MAX || bytes >= STEP_BYTES_MAX {
                return Ok((keys, Cursor { family: *at, key: key.to_vec() }));
            }
            if !is_sealed(key)
                && let Some(prefix) = key.get(..PREFIX_BYTES)
                && layout::form_of(key) == Form::Plain
            {
                // The whole table stays as it is.
                return Ok((keys, Cursor { family: *at, key: table::end_of(prefix) }));
            }
            if self.rewrite.concerns(key, value) {
                keys.push(key.to_vec());
            }
            (seen, bytes) = (seen + 1, bytes + value.len());
            rows.next();
        }
        rows.status().context("scan rows")?;
        Ok((keys, Cursor { family: at + 1, key: Vec::new() }))
    }
}

/// Whether a generation has a plain row in a table that is to be encrypted.
pub(super) fn finds_plain_row(generation: &Generation) -> Result<bool, StoreError> {
    let rewrite = Rewrite { first_key: 0, has_plain_rows: true };
    let mut pass = Pass { rewrite, cursor: Cursor::default() };
    while pass.cursor.family < ROW_FAMILIES.len() {
        let (keys, next) = pass.look_ahead(generation.db())?;
        if !keys.is_empty() {
            return Ok(true);
        }
        pass.cursor = next;
    }
    Ok(false)
}

fn is_sealed(key: &[u8]) -> bool {
    key.first() >= Some(&SINGLES)
}

impl StateStore {
    /// Takes one short step of the pass. Returns whether more steps are needed.
    ///
    /// # Errors
    /// If a row cannot be read or written; the node must stop then.
    pub fn rewrite_some(&self) -> Result<bool, StoreError> {
        let generation = self.generation();
        let Some(pass) = self.written.lock().pass.clone() else { return Ok(false) };
        let (keys, next) = pass.look_ahead(generation.db())?;
        let mut written = self.written.lock();
        if !Arc::ptr_eq(&generation, &self.generation()) || written.pass.as_ref() != Some(&pass) {
            // A snapshot was installed, or another rotation has begun.
            return Ok(true);
        }
        written.unflushed_bytes += rewrite(&generation, pass.cursor.family, &keys)?;
        crash_point("rewrite.step");
        if next.family < ROW_FAMILIES.len() {
            written.pass = Some(Pass { cursor: next, ..pass });
            return Ok(true);
        }
        end(&generation, &mut written, pass.rewrite).map(|()| false)
    }
}

/// Writes the values under these keys again, as they are now.
fn rewrite(generation: &Generation, at: usize, keys: &[Vec<u8>]) -> Result<u64, StoreError> {
    let db = generation.db();
    let (mut plain, mut changes) = (Vec::new(), Vec::new());
    for key in keys {
        let found = db.get_cf(family(db, ROW_FAMILIES[at]), key).context("read a row")?;
        match found {
            Some(sealed) if is_sealed(key) => {
                let bytes = generation.keys.open(key, &sealed);
                let bytes = bytes.ok_or_else(|| page::unreadable(key))?;
                let mut again = Vec::with_capacity(sealed.len());
                generation.keys.seal(key, &mut again, |out| out.extend(bytes));
                changes.push((key.clone(), again));
            }
            Some(value) => plain.push((key, value)),
            None => {}
        }
    }
    // In this order: a page that takes a plain row is newer than what was read of it above.
    let mut all = Changes::default();
    changes.into_iter().for_each(|(key, value)| all.add_stored(at, key, Some(value)));
    let plain: Vec<_> = plain.iter().map(|(key, row)| (key.as_slice(), Some(&row[..]))).collect();
    all.add_rows(generation, &plain)?;
    generation.store(all)
}

fn end(generation: &Generation, written: &mut Written, rewrite: Rewrite) -> Result<(), StoreError> {
    let mut changes = Changes::default();
    changes.add_meta(META_REWRITE, None);
    generation.keys.retire_before(rewrite.first_key);
    written.erasure.hasten(generation, &mut changes)?;
    generation.store(changes)?;
    generation.forget_plain_rows();
    written.pass = None;
    crash_point("rewrite.ended");
    Ok(())
}
