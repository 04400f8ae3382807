//! The writes of the running batch over a base, so that a command sees what the one before it did.
//!
//! It remembers the small rows that it has read from the base. No such row is read twice, and one
//! that ends up as it was is not written.
//! Invariant: the base does not change while an overlay exists.

use alloc::borrow::Cow;
use alloc::rc::Rc;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::any::Any;
use core::cell::RefCell;
use core::ops::ControlFlow;

use minicbor::Encode;
use policy::PolicySet;
use types::codec::{decode, encode_into};
use types::{Channel, Destination, NamespaceId};

use crate::forms::table::inline::InlineKey;
use crate::forms::{Chores, Fault, Hashing, Writes, table};
use crate::query::decoded::DecodedRows;
use crate::query::read::{Direction, Read, Visit};

/// What is reserved for writes: the rows of a submit, those of the entry itself, and the bytes of a
/// row beyond those that came with its command.
const ROWS_OF_A_COMMAND: usize = 7;

const ROWS_OF_AN_ENTRY: usize = 16;

const ROW_BYTES: usize = 128;

/// The most rows of the base that are remembered, and the size of the largest.
const STORED_ROWS_MAX: usize = 16_384;

const STORED_BYTES_MAX: usize = 2_048;

/// A base with the writes of the running batch over it.
pub struct Overlay<R> {
    base: R,
    writes: Writes,
    /// Rows as the base has them.
    stored: RefCell<Writes>,
    decoded: DecodedRows,
    /// The buffer of [`Overlay::put_encoded`].
    encoded: Vec<u8>,
    /// Hashes the writes as they are made, where it is needed.
    pub(crate) hashing: Option<Hashing>,
}

impl<R: Read> Overlay<R> {
    /// Nothing written yet.
    pub fn new(base: R) -> Self {
        Self {
            base,
            writes: Writes::new(),
            stored: RefCell::default(),
            decoded: DecodedRows::default(),
            encoded: Vec::with_capacity(1_024),
            hashing: None,
        }
    }

    /// Makes room for what an entry of this many commands and bytes usually writes.
    pub(crate) fn reserve_for(&mut self, commands: usize, bytes: usize) {
        let rows = commands.saturating_mul(ROWS_OF_A_COMMAND).saturating_add(ROWS_OF_AN_ENTRY);
        self.writes.reserve(rows, bytes.saturating_add(rows.saturating_mul(ROW_BYTES)));
        let rows = rows.min(STORED_ROWS_MAX);
        self.stored.get_mut().reserve(rows, rows * ROW_BYTES);
    }

    /// Writes a row with an encoded value.
    pub(crate) fn put_encoded(&mut self, key: impl AsRef<[u8]>, value: &impl Encode<()>) {
        let mut bytes = core::mem::take(&mut self.encoded);
        bytes.clear();
        encode_into(&mut bytes, value);
        self.put(key, &bytes);
        self.encoded = bytes;
    }

    /// The same, and keeps the value for the next read. Its bytes must decode to an equal value.
    pub(crate) fn put_decoded(&mut self, key: &InlineKey, value: impl Any + Encode<()>) {
        self.put_encoded(key, &value);
        self.decoded.insert(key, Some(Rc::new(value)));
    }

    /// Writes a row.
    pub fn put(&mut self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) {
        self.write(key.as_ref(), Some(value.as_ref()));
    }

    /// Notes that the base cannot have this key, because it contains a new id.
    pub(crate) fn note_absent(&self, key: &[u8]) {
        self.remember(key, None);
    }

    /// Deletes a row.
    pub fn delete(&mut self, key: impl AsRef<[u8]>) {
        self.write(key.as_ref(), None);
    }

    fn write(&mut self, key: &[u8], value: Option<&[u8]>) {
        self.decoded.invalidate(key);
        if let Some(hashing) = &mut self.hashing {
            hashing.write(key, value);
        }
        self.writes.insert(key, value);
    }

    /// What the node has to do once the writes are stored.
    pub(crate) fn chores(&mut self) -> &mut Chores {
        &mut self.writes.chores
    }

    /// Whether a row was deleted here.
    pub(crate) fn is_deleted(&self, key: &[u8]) -> bool {
        self.writes.get(key) == Some(None)
    }

    /// All writes so far, except those that are known to change nothing.
    pub fn into_writes(mut self) -> Writes {
        self.writes.compare_with(self.stored.get_mut());
        self.writes
    }

    fn remember(&self, key: &[u8], row: Option<&[u8]>) {
        let mut stored = self.stored.borrow_mut();
        if stored.key_count() < STORED_ROWS_MAX
            && row.is_none_or(|row| row.len() <= STORED_BYTES_MAX)
        {
            stored.insert(key, row);
        }
    }
}

impl<R: Read> Read for Overlay<R> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        Ok(self.get_borrowed(key)?.map(Cow::into_owned))
    }

    fn get_borrowed(&self, key: &[u8]) -> Result<Option<Cow<'_, [u8]>>, Fault> {
        if let Some(written) = self.writes.get(key) {
            return Ok(written.map(Cow::Borrowed));
        }
        if let Some(stored) = self.stored.borrow().get(key) {
            return Ok(stored.map(|row| Cow::Owned(row.to_vec())));
        }
        let row = self.base.get_borrowed(key)?;
        self.remember(key, row.as_deref());
        Ok(row)
    }

    fn decoded_rows(&self) -> Option<&DecodedRows> {
        Some(&self.decoded)
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        scan_over(&self.writes, &self.base, from, to, direction, visit)
    }

    fn compiled(&self, namespace: NamespaceId, version: u64) -> Result<Arc<PolicySet>, Fault> {
        let key = table::policy_compiled(namespace, version);
        match self.writes.get(&key) {
            Some(Some(bytes)) => Ok(Arc::new(decode(bytes, "policy set")?)),
            _ => self.base.compiled(namespace, version),
        }
    }

    fn destinations(
        &self,
        namespace: NamespaceId,
        version: u64,
    ) -> Result<Arc<Vec<Destination>>, Fault> {
        match self.writes.get(&table::destinations(namespace, version)) {
            Some(Some(bytes)) => Ok(Arc::new(decode(bytes, "destinations")?)),
            _ => self.base.destinations(namespace, version),
        }
    }

    fn channels(&self, namespace: NamespaceId, version: u64) -> Result<Arc<Vec<Channel>>, Fault> {
        match self.writes.get(&table::channels(namespace, version)) {
            Some(Some(bytes)) => Ok(Arc::new(decode(bytes, "channels")?)),
            _ => self.base.channels(namespace, version),
        }
    }
}

/// Scans a base with writes over it.
///
/// # Errors
/// [`Fault`] if the base cannot be read.
pub fn scan_over(
    writes: &Writes,
    base: &dyn Read,
    from: &[u8],
    to: &[u8],
    direction: Direction,
    visit: &mut Visit<'_>,
) -> Result<(), Fault> {
    if from >= to {
        return Ok(());
    }
    let mut over = writes.range(from, to);
    if over.is_empty() {
        return base.scan(from, to, direction, visit);
    }
    if direction == Direction::Descending {
        over.reverse();
    }
    let mut over = over.into_iter().peekable();
    let mut ended = false;
    let before = |written: &[u8], stored: &[u8]| match direction {
        Direction::Ascending => written < stored,
        Direction::Descending => written > stored,
    };
    base.scan(from, to, direction, &mut |key, value| {
        while let Some((written, row)) = over.next_if(|(written, _)| before(written, key)) {
            if let Some(row) = row
                && visit(written, row).is_break()
            {
                ended = true;
                return ControlFlow::Break(());
            }
        }
        let flow = match over.next_if(|(written, _)| *written == key) {
            Some((_, None)) => ControlFlow::Continue(()),
            Some((written, Some(row))) => visit(written, row),
            None => visit(key, value),
        };
        ended = flow.is_break();
        flow
    })?;
    if ended {
        return Ok(());
    }
    for (written, row) in over {
        if let Some(row) = row
            && visit(written, row).is_break()
        {
            break;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use proptest::option;
    use proptest::prelude::*;

    use super::*;
    use crate::query::read::MapState;

    proptest! {
        /// A step reads a row, and then perhaps writes or deletes it.
        #[test]
        fn only_rows_that_change_are_written(
            before in prop::collection::btree_map(0..6_u8, 0..3_u8, 0..6),
            steps in prop::collection::vec((0..6_u8, option::of(option::of(0..3_u8))), 0..30),
        ) {
            let rows = before.iter().map(|(key, row)| ([*key].into(), [*row].into()));
            let base = MapState(rows.collect());
            let (mut overlay, mut expected) = (Overlay::new(base.clone()), base.clone());
            for (key, write) in steps {
                prop_assert_eq!(overlay.get(&[key]), expected.get(&[key]));
                let Some(row) = write else { continue };
                overlay.write(&[key], row.as_ref().map(core::slice::from_ref));
                expected.write(&Writes::from([([key].into(), row.map(|row| [row].into()))]));
            }
            let (writes, mut after) = (overlay.into_writes(), base.clone());
            after.write(&writes);
            prop_assert_eq!(after, expected);
            for (key, row) in writes.sorted() {
                prop_assert_ne!(base.0.get(key).map(Vec::as_slice), row);
            }
        }

        /// Each batch has a few such steps, and is appended to the batches before it.
        #[test]
        fn appended_writes_delete_only_rows_that_the_base_has(
            before in prop::collection::btree_map(0..6_u8, 0..3_u8, 0..6),
            batches in prop::collection::vec(
                prop::collection::vec((0..6_u8, option::weighted(0.5, 0..3_u8)), 0..4),
                0..12,
            ),
        ) {
            let rows = before.iter().map(|(key, row)| ([*key].into(), [*row].into()));
            let base = MapState(rows.collect());
            let (mut all, mut expected) = (Writes::new(), base.clone());
            for steps in batches {
                let mut overlay = Overlay::new(expected.clone());
                for (key, row) in steps {
                    overlay.get(&[key]).unwrap();
                    overlay.write(&[key], row.as_ref().map(core::slice::from_ref));
                }
                let writes = overlay.into_writes();
                expected.write(&writes);
                all.append(&writes);
            }
            let mut after = base.clone();
            after.write(&all);
            prop_assert_eq!(after, expected);
            for (key, row) in all.sorted() {
                prop_assert!(row.is_some() || base.0.contains_key(key));
            }
        }
    }
}
