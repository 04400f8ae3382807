//! Continues the lists of a search in the audit segments, which have the terms of all sealed
//! leaves, live or not.
//!
//! Invariant: a segment is read only once the search has reached it.

use alloc::collections::BTreeMap;
use alloc::collections::btree_map::Entry;
use alloc::vec::Vec;
use core::ops::Range;

use types::NamespaceId;

use crate::forms::audit::Term;
use crate::forms::{Fault, table};
use crate::query::read::{Archived, Direction};

/// Audit segments that one page may read.
pub(crate) const AUDIT_SEGMENTS_MAX: usize = 8;

pub(crate) struct ArchivedTerms<'a> {
    archive: &'a dyn Archived,
    sealed_to: u64,
    namespace: NamespaceId,
    order: Direction,
    /// The leaves of the current segment, and those of them that have each term.
    segment: Range<u64>,
    lists: BTreeMap<Term, Vec<u64>>,
    segments_read: usize,
}

impl<'a> ArchivedTerms<'a> {
    pub(crate) fn new(
        archive: &'a dyn Archived,
        namespace: NamespaceId,
        order: Direction,
    ) -> Result<Self, Fault> {
        let (sealed_to, lists) = (archive.sealed_to()?, BTreeMap::new());
        Ok(Self { archive, sealed_to, namespace, order, segment: 0..0, lists, segments_read: 0 })
    }

    /// Whether the page must end before this leaf.
    pub(crate) fn is_exhausted(&self, at: u64) -> bool {
        self.segments_read >= AUDIT_SEGMENTS_MAX && !self.segment.contains(&at)
    }

    /// Returns `at` if that leaf has the term, and otherwise the next leaf that may have it. That
    /// can be the first one of the next segment. `next_live` searches the live index.
    pub(crate) fn next(
        &mut self,
        term: Term,
        at: u64,
        next_live: impl FnOnce() -> Result<Option<u64>, Fault>,
    ) -> Result<Option<u64>, Fault> {
        if at >= self.sealed_to {
            return Ok(match self.order {
                Direction::Ascending => next_live()?,
                Direction::Descending => next_live()?.max(self.sealed_to.checked_sub(1)),
            });
        }
        if !self.segment.contains(&at) {
            self.lists.clear();
            self.segments_read += 1;
        }
        let leaves = match self.lists.entry(term) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                let prefix = table::leaf_terms(self.namespace, &term);
                let (segment, leaves) = self.archive.leaves_with_term(&prefix, at)?;
                self.segment = segment;
                new.insert(leaves)
            }
        };
        let Err(place) = leaves.binary_search(&at) else { return Ok(Some(at)) };
        let (earlier, later) = leaves.split_at(place);
        Ok(match self.order {
            Direction::Ascending => later.first().copied().or(Some(self.segment.end)),
            Direction::Descending => earlier.last().copied().or(self.segment.start.checked_sub(1)),
        })
    }
}
