//! A cache of the decoded rows that a session reads again and again: agents, keys, open intents.
//!
//! Invariant: an entry follows from the bytes of one row, and every write of that row removes it.

use alloc::collections::BTreeMap;
use alloc::rc::Rc;
use core::any::Any;
use core::cell::{Cell, RefCell};

use minicbor::Decode;
use types::codec::decode;

use crate::forms::Fault;
use crate::forms::table::inline::InlineKey;
use crate::query::read::Read;

/// A full cache is emptied, so that a command that reads many intents does not keep them all.
const ROWS_MAX: usize = 1_024;

/// The cache of an [`Overlay`](crate::query::Overlay).
#[derive(Default)]
pub struct DecodedRows {
    /// `None` stands for a row that does not exist.
    rows: RefCell<BTreeMap<InlineKey, Option<Rc<dyn Any>>>>,
    /// The [`table_bit`]s of these rows. Writes to other tables need no look-up.
    tables: Cell<u128>,
}

impl DecodedRows {
    /// Removes the entry of a row that is written or deleted.
    #[inline]
    pub(crate) fn invalidate(&mut self, key: &[u8]) {
        if self.tables.get() & table_bit(key) != 0 {
            self.rows.get_mut().remove(key);
        }
    }

    fn get<T: Any>(&self, key: &[u8]) -> Option<Option<Rc<T>>> {
        match self.rows.borrow().get(key)? {
            Some(row) => Rc::clone(row).downcast().ok().map(Some),
            None => Some(None),
        }
    }

    pub(super) fn insert(&self, key: &InlineKey, row: Option<Rc<dyn Any>>) {
        self.tables.set(self.tables.get() | table_bit(key));
        let mut rows = self.rows.borrow_mut();
        if rows.len() >= ROWS_MAX {
            rows.clear();
        }
        rows.insert(*key, row);
    }
}

/// A decoded row, from the ledger's cache if it has one. `what` names the row in errors.
pub(crate) fn row<T: Any + for<'b> Decode<'b, ()>>(
    ledger: &(impl Read + ?Sized),
    key: &InlineKey,
    what: &'static str,
) -> Result<Option<Rc<T>>, Fault> {
    derived(ledger, key, |bytes| Ok(decode(bytes, what)?))
}

/// The same for a value that depends only on the bytes of a row and on rows that never change.
pub(crate) fn derived<T: Any>(
    ledger: &(impl Read + ?Sized),
    key: &InlineKey,
    derive: impl FnOnce(&[u8]) -> Result<T, Fault>,
) -> Result<Option<Rc<T>>, Fault> {
    let cache = ledger.decoded_rows();
    if let Some(known) = cache.and_then(|cache| cache.get(key)) {
        return Ok(known);
    }
    let row = ledger.get_borrowed(key)?.map(|bytes| derive(&bytes)).transpose()?.map(Rc::new);
    if let Some(cache) = cache {
        cache.insert(key, row.clone().map(|row| row as Rc<dyn Any>));
    }
    Ok(row)
}

/// One bit for the table of a key, which follows the four bytes of the namespace.
#[inline]
fn table_bit(key: &[u8]) -> u128 {
    1 << (key.get(4).copied().unwrap_or_default() % 128)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use types::codec::encode;
    use types::{AgentId, KeyId, NamespaceId};

    use super::*;
    use crate::forms::table::inline;
    use crate::query::overlay::Overlay;
    use crate::query::read::MapState;

    proptest! {
        /// After any writes and deletions, the cache answers as the rows themselves do.
        #[test]
        fn cached_rows_follow_writes(
            steps in prop::collection::vec((0..4_usize, any::<Option<u64>>(), 0..4_usize), 0..60),
        ) {
            let agent = |id| inline::agent(NamespaceId::DEFAULT, AgentId(id));
            let keys = [agent(1), agent(2), inline::key(KeyId(1)), inline::leaf(1)];
            let mut base = MapState::default();
            base.0.insert(keys[0].to_vec(), encode(&7_u64));
            let mut ledger = Overlay::new(base);
            for (written, value, read) in steps {
                match value {
                    Some(value) if value % 2 == 0 => ledger.put_decoded(&keys[written], value),
                    Some(value) => ledger.put_encoded(keys[written], &value),
                    None => ledger.delete(keys[written]),
                }
                let cached = row::<u64>(&ledger, &keys[read], "number").unwrap();
                prop_assert_eq!(cached.map(|row| encode(&*row)), ledger.get(&keys[read]).unwrap());
            }
        }
    }
}
