//! Access to state: point look-ups and ordered scans over byte rows.
//!
//! `store` implements [`Read`] on RocksDB, and tests implement it on an ordered map.
//! Invariant: a failed look-up is a [`Fault`] that stops the node, never "not found".

use alloc::borrow::Cow;
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::{Bound, ControlFlow, Range};

use minicbor::Decode;
use policy::PolicySet;
use types::codec::decode;
use types::{Channel, Destination, IntentId, NamespaceId};

use crate::forms::{Fault, Writes, table};
use crate::query::decoded::DecodedRows;

/// Order of a scan.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// Smallest key first.
    Ascending,
    /// Largest key first.
    Descending,
}

/// Called for each row of a scan; `Break` ends it.
pub type Visit<'v> = dyn FnMut(&[u8], &[u8]) -> ControlFlow<()> + 'v;

/// Point look-ups and ordered scans.
pub trait Read {
    /// The value under a key.
    ///
    /// # Errors
    /// [`Fault`] if the store fails.
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault>;

    /// The same without a copy, for an implementation that can lend the value.
    ///
    /// # Errors
    /// [`Fault`] if the store fails.
    fn get_borrowed(&self, key: &[u8]) -> Result<Option<Cow<'_, [u8]>>, Fault> {
        Ok(self.get(key)?.map(Cow::Owned))
    }

    /// The cache of decoded rows. Only an [`crate::query::Overlay`] has one, because it sees every
    /// write.
    fn decoded_rows(&self) -> Option<&DecodedRows> {
        None
    }

    /// The archive. Only a [`crate::query::archive::View`] has it.
    fn archived(&self) -> Option<&dyn Archived> {
        None
    }

    /// Visits the rows with `from <= key < to`.
    ///
    /// # Errors
    /// [`Fault`] if the store fails.
    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault>;

    /// The compiled policies of a version. A version never changes once it is written, so an
    /// implementation may keep the decoded form for as long as it likes.
    ///
    /// # Errors
    /// [`Fault`] if the version is missing or does not decode.
    fn compiled(&self, namespace: NamespaceId, version: u64) -> Result<Arc<PolicySet>, Fault> {
        let key = table::policy_compiled(namespace, version);
        let bytes = self.get(&key)?.ok_or_else(|| {
            let namespace = namespace.0;
            Fault(alloc::format!("policy version {version} of namespace {namespace} is missing"))
        })?;
        Ok(Arc::new(decode(&bytes, "policy set")?))
    }

    /// The destinations of a version, which never changes, as policies do not.
    ///
    /// # Errors
    /// [`Fault`] if the version is missing or does not decode.
    fn destinations(
        &self,
        namespace: NamespaceId,
        version: u64,
    ) -> Result<Arc<Vec<Destination>>, Fault> {
        set_of(self.get(&table::destinations(namespace, version))?, "destinations")
    }

    /// The channels of a version, which never changes, as policies do not.
    ///
    /// # Errors
    /// [`Fault`] if the version is missing or does not decode.
    fn channels(&self, namespace: NamespaceId, version: u64) -> Result<Arc<Vec<Channel>>, Fault> {
        set_of(self.get(&table::channels(namespace, version))?, "channels")
    }
}

/// What queries need from the archive besides its rows. A method fails with a [`Fault`] if state
/// cannot be read, or if it needs an object that was not fetched.
pub trait Archived {
    /// The state without the archive.
    fn live(&self) -> &dyn Read;

    /// The leaves before this one are in audit segments.
    fn sealed_to(&self) -> Result<u64, Fault>;

    /// The range of the audit segment around a sealed leaf, and those of its leaves that have a
    /// term. The term is given as the prefix of its keys.
    fn leaves_with_term(&self, term: &[u8], near: u64) -> Result<(Range<u64>, Vec<u64>), Fault>;

    /// Asks for the intents of these leaves at once. Returns how many of the leaves fit in one
    /// page, which is at least the first.
    fn require_intents(&self, leaves: &[u64]) -> Result<usize, Fault>;

    /// The archived intents of the segment around an id, in ascending order.
    fn intents_near(&self, namespace: NamespaceId, id: IntentId) -> Result<Vec<IntentId>, Fault>;

    /// A node of the audit tree, if it came with an intent that was read.
    fn proof_node(&self, level: u8, index: u64) -> Option<tlog::Hash>;
}

/// The same state without the archive.
#[must_use]
pub fn live(ledger: &dyn Read) -> &dyn Read {
    ledger.archived().map_or(ledger, |archived| archived.live())
}

/// Decodes a set that a head row names.
fn set_of<T: for<'b> Decode<'b, ()>>(
    bytes: Option<Vec<u8>>,
    what: &'static str,
) -> Result<Arc<Vec<T>>, Fault> {
    let bytes = bytes.ok_or_else(|| Fault(alloc::format!("a version of {what} is missing")))?;
    Ok(Arc::new(decode(&bytes, what)?))
}

impl<R: Read + ?Sized> Read for &R {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        (**self).get(key)
    }

    fn get_borrowed(&self, key: &[u8]) -> Result<Option<Cow<'_, [u8]>>, Fault> {
        (**self).get_borrowed(key)
    }

    fn decoded_rows(&self) -> Option<&DecodedRows> {
        (**self).decoded_rows()
    }

    fn archived(&self) -> Option<&dyn Archived> {
        (**self).archived()
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        (**self).scan(from, to, direction, visit)
    }

    fn compiled(&self, namespace: NamespaceId, version: u64) -> Result<Arc<PolicySet>, Fault> {
        (**self).compiled(namespace, version)
    }

    fn destinations(
        &self,
        namespace: NamespaceId,
        version: u64,
    ) -> Result<Arc<Vec<Destination>>, Fault> {
        (**self).destinations(namespace, version)
    }

    fn channels(&self, namespace: NamespaceId, version: u64) -> Result<Arc<Vec<Channel>>, Fault> {
        (**self).channels(namespace, version)
    }
}

/// State in memory, for tests and tools.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct MapState(pub BTreeMap<Vec<u8>, Vec<u8>>);

impl MapState {
    /// Applies row writes.
    pub fn write(&mut self, writes: &Writes) {
        for (key, value) in writes.sorted() {
            match value {
                Some(value) => self.0.insert(key.to_vec(), value.to_vec()),
                None => self.0.remove(key),
            };
        }
    }
}

impl Read for MapState {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        Ok(self.0.get(key).cloned())
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        if from >= to {
            return Ok(());
        }
        let mut rows = self.0.range::<[u8], _>((Bound::Included(from), Bound::Excluded(to)));
        loop {
            let row = match direction {
                Direction::Ascending => rows.next(),
                Direction::Descending => rows.next_back(),
            };
            match row {
                Some((key, value)) if visit(key, value).is_continue() => {}
                _ => return Ok(()),
            }
        }
    }
}
