//! [`Read`] on a generation: a consistent view ([`Reader::frozen`]), or the current rows
//! ([`Reader::live`]).
//!
//! Invariant: a row in the buffer hides the stored one, and a view takes both at the same moment.

use std::borrow::Cow;
use std::sync::Arc;

use ledger::forms::rules::PolicySet;
use ledger::forms::{Fault, table};
use ledger::query::{Direction, Read, Visit, scan_over};
use minicbor::Decode;
use types::codec::decode;
use types::{Channel, Destination, NamespaceId};

use crate::error::StoreError;

use super::buffer::Buffered;
use super::generation::Generation;
use super::stored::Stored;

/// Reads rows of one generation.
pub(super) struct Reader<'g> {
    generation: &'g Generation,
    buffered: Arc<Buffered>,
    stored: Stored<'g>,
}

impl<'g> Reader<'g> {
    /// The current rows; for the only writer, between two of its writes.
    pub(super) fn live(generation: &'g Generation) -> Self {
        Self::new(generation, Stored::live)
    }

    /// A consistent view, whatever is written later.
    pub(super) fn frozen(generation: &'g Generation) -> Self {
        Self::new(generation, Stored::frozen)
    }

    /// The same for large scans.
    pub(super) fn passing(generation: &'g Generation) -> Self {
        Self::new(generation, Stored::passing)
    }

    fn new(generation: &'g Generation, open: fn(&'g Generation) -> Stored<'g>) -> Self {
        let (buffered, stored) = generation.buffer.content_with(|| open(generation));
        Self { generation, buffered, stored }
    }

    /// The entry up to which these rows are applied.
    pub(super) fn applied_index(&self) -> Result<Option<u64>, StoreError> {
        match self.buffered.applied {
            Some(index) => Ok(Some(index)),
            None => self.stored.applied_index(),
        }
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

impl Read for Reader<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        Ok(self.get_borrowed(key)?.map(Cow::into_owned))
    }

    fn get_borrowed(&self, key: &[u8]) -> Result<Option<Cow<'_, [u8]>>, Fault> {
        match self.buffered.rows.get(key) {
            Some(row) => Ok(row.map(Cow::Borrowed)),
            None => self.stored.get_borrowed(key),
        }
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        scan_over(&self.buffered.rows, &self.stored, from, to, direction, visit)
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
