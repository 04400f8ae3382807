//! The live state together with objects of the archive, as one [`Read`].
//!
//! If a read needs an object that was not fetched, the view notes it and fails. The caller fetches
//! it, and repeats the read on a new view. Invariants: an unavailable row is never reported as
//! absent. No archived row of a live intent is read, because a redaction may have deleted it since.

use alloc::borrow::Cow;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cell::{Cell, RefCell};
use core::ops::{ControlFlow, Range};

use policy::PolicySet;
use tlog::Hash;
use types::{Channel, Destination, Digest, ExecutionId, IntentId, NamespaceId};

use crate::forms::archive::{Bundle, Fetched, IntentSegment, Object, ObjectRef, Owner, Row, owner};
use crate::forms::audit::leaves_of;
use crate::forms::table::{self, inline};
use crate::forms::{Fault, missing};
use crate::query::archive::catalog;
use crate::query::archive::sorted_rows::{between, find, visit_all};
use crate::query::audit::leaves::leaf_at;
use crate::query::read::{Archived, Direction, Read, Visit};

/// Intent segments that one page of leaves may need.
const INTENT_SEGMENTS_MAX: usize = 16;

/// The start that an intent's keys in one table share: namespace, table and id.
const INTENT_PREFIX_BYTES: usize = 4 + 1 + 8;

/// One attempt at a read. Leaves and the rows of single intents include the archive. Lists and
/// other indexes are those of the live state.
pub struct View<'a> {
    live: &'a dyn Read,
    fetched: &'a Fetched,
    sealed_to: Cell<Option<u64>>,
    opened: RefCell<Opened<'a>>,
    missed: RefCell<Vec<ObjectRef>>,
}

/// What this attempt has reached through the catalog. Other fetched objects may be outdated.
#[derive(Default)]
struct Opened<'a> {
    audit_segments: Vec<(Range<u64>, &'a Object)>,
    intent_objects: BTreeMap<Digest, &'a Object>,
    /// `None` for an intent that is live or unknown.
    bundles: BTreeMap<(NamespaceId, IntentId), Option<&'a Bundle>>,
    /// The rows of those bundles.
    rows: BTreeMap<&'a [u8], &'a [u8]>,
}

impl<'a> View<'a> {
    /// Begins an attempt, without reading anything.
    #[must_use]
    pub fn new(live: &'a dyn Read, fetched: &'a Fetched) -> Self {
        let (opened, missed) = (RefCell::default(), RefCell::default());
        Self { live, fetched, sealed_to: Cell::new(None), opened, missed }
    }

    /// The objects that were needed but not fetched. If there are any, discard the read's result.
    #[must_use]
    pub fn missed(&self) -> Vec<ObjectRef> {
        self.missed.borrow().clone()
    }

    /// The rows of an intent, unless it is live or unknown.
    ///
    /// # Errors
    /// [`Fault`] if state cannot be read, or an object is missed.
    pub fn bundle(
        &self,
        namespace: NamespaceId,
        id: IntentId,
    ) -> Result<Option<&'a Bundle>, Fault> {
        if let Some(known) = self.opened.borrow().bundles.get(&(namespace, id)) {
            return Ok(*known);
        }
        let mut bundle = None;
        if !self.is_live(&inline::intent(namespace, id))?
            && let Some(segment) = catalog::intent_segment(self.live, namespace, id)?
            && let Some(stored) = segment.object
        {
            let object = self.object(&stored)?;
            self.opened.borrow_mut().intent_objects.insert(stored.hash, object);
            bundle = object.bundle(id);
        }
        let mut opened = self.opened.borrow_mut();
        let rows = bundle.into_iter().flat_map(|bundle| &bundle.rows);
        opened.rows.extend(rows.map(|(key, value)| (key.as_slice(), value.as_slice())));
        opened.bundles.insert((namespace, id), bundle);
        Ok(bundle)
    }

    pub(crate) fn object(&self, stored: &ObjectRef) -> Result<&'a Object, Fault> {
        if let Some(object) = self.fetched.get(&stored.hash) {
            return Ok(object.as_ref());
        }
        let mut missed = self.missed.borrow_mut();
        if !missed.contains(stored) {
            missed.push(stored.clone());
        }
        Err(Fault(format!("{} was not fetched from the archive", stored.name)))
    }

    /// Notes all missed objects before it fails, so that they can be fetched together.
    pub(crate) fn require<'o>(
        &self,
        objects: impl Iterator<Item = &'o ObjectRef>,
    ) -> Result<(), Fault> {
        let mut result = Ok(());
        for stored in objects {
            result = result.and(self.object(stored).map(|_| ()));
        }
        result
    }

    /// The bundles of a segment, without the copies of intents that are live again.
    pub(crate) fn current_bundles(
        &self,
        segment: &IntentSegment,
    ) -> Result<Vec<&'a Bundle>, Fault> {
        let Some(stored) = &segment.object else { return Ok(Vec::new()) };
        let mut current = Vec::new();
        for bundle in self.object(stored)?.bundles() {
            if !self.is_live(&inline::intent(segment.namespace, bundle.intent))? {
                current.push(bundle);
            }
        }
        Ok(current)
    }

    /// The range and the rows of the audit segment that has a leaf.
    fn audit_segment(&self, leaf: u64) -> Result<(Range<u64>, &'a [Row]), Fault> {
        let mut opened = self.opened.borrow_mut();
        let known = opened.audit_segments.iter().find(|(leaves, _)| leaves.contains(&leaf));
        if let Some((leaves, object)) = known.cloned() {
            return Ok((leaves, object.audit_rows()));
        }
        let segment = catalog::audit_segment(self.live, leaf)?;
        let segment = segment.ok_or_else(|| missing("an audit segment"))?;
        let object = self.object(&segment.object)?;
        opened.audit_segments.push((segment.from..segment.end, object));
        Ok((segment.from..segment.end, object.audit_rows()))
    }

    /// The row under a key that the live state does not have.
    fn archived_row(&self, key: &[u8]) -> Result<Option<&'a [u8]>, Fault> {
        let owner = owner(key);
        if owner == Owner::Live || self.sealed_to()? == 0 {
            return Ok(None);
        }
        if let Some(row) = self.opened.borrow().rows.get(key) {
            return Ok(Some(*row));
        }
        let intent = match owner {
            Owner::Leaf(leaf) if leaf < self.sealed_to()? => {
                let row = find(self.audit_segment(leaf)?.1, key);
                return row.map(Some).ok_or_else(|| missing("an archived leaf"));
            }
            Owner::Intent(namespace, id) => Some((namespace, id)),
            Owner::Detail(leaf) => self.intent_of_moved_leaf(leaf)?,
            Owner::Order(id) => self.intent_of_order(id)?,
            Owner::Live | Owner::Leaf(_) | Owner::Term => None,
        };
        let Some((namespace, id)) = intent else { return Ok(None) };
        Ok(self.bundle(namespace, id)?.and_then(|bundle| find(&bundle.rows, key)))
    }

    fn intent_of_moved_leaf(&self, leaf: u64) -> Result<Option<(NamespaceId, IntentId)>, Fault> {
        if leaf >= self.sealed_to()? || self.is_live(&inline::leaf(leaf))? {
            return Ok(None);
        }
        let (leaf, _) = leaf_at(self, leaf)?;
        Ok(leaf.intent.map(|id| (leaf.namespace, id)))
    }

    fn intent_of_order(&self, id: ExecutionId) -> Result<Option<(NamespaceId, IntentId)>, Fault> {
        for segment in catalog::order_segments(self.live, id)? {
            if let Some(found) = self.object(&segment.object)?.intent_of_order(id) {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    fn is_live(&self, key: &[u8]) -> Result<bool, Fault> {
        Ok(self.live.get_borrowed(key)?.is_some())
    }

    /// Audit segments have all sealed leaves, so each part of the range has one source.
    fn scan_leaves(
        &self,
        mut left: Range<u64>,
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        let (sealed_to, mut flow) = (self.sealed_to()?, ControlFlow::Continue(()));
        let is_ascending = direction == Direction::Ascending;
        while !left.is_empty() && flow.is_continue() {
            let next = if is_ascending { left.start } else { left.end - 1 };
            let to = inline::leaf(left.end);
            let done = if next < sealed_to {
                let (leaves, rows) = self.audit_segment(next)?;
                flow = visit_all(between(rows, &inline::leaf(left.start), &to), direction, visit);
                leaves
            } else {
                let from = inline::leaf(left.start.max(sealed_to));
                self.live.scan(&from, &to, direction, &mut |key, row| {
                    flow = visit(key, row);
                    flow
                })?;
                sealed_to..left.end
            };
            left = if is_ascending { done.end..left.end } else { left.start..done.start };
        }
        Ok(())
    }
}

impl Read for View<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fault> {
        Ok(self.get_borrowed(key)?.map(Cow::into_owned))
    }

    fn get_borrowed(&self, key: &[u8]) -> Result<Option<Cow<'_, [u8]>>, Fault> {
        match self.live.get_borrowed(key)? {
            None => Ok(self.archived_row(key)?.map(Cow::Borrowed)),
            found => Ok(found),
        }
    }

    fn archived(&self) -> Option<&dyn Archived> {
        Some(self)
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        direction: Direction,
        visit: &mut Visit<'_>,
    ) -> Result<(), Fault> {
        let (owner, last) = (owner(from), owner(to));
        if let (Owner::Leaf(start), Owner::Leaf(end)) = (owner, last) {
            return self.scan_leaves(start..end, direction, visit);
        }
        if let Owner::Intent(namespace, id) = owner
            && self.sealed_to()? > 0
            && let Some(prefix) = from.get(..INTENT_PREFIX_BYTES)
            && to <= table::end_of(prefix).as_slice()
            && let Some(bundle) = self.bundle(namespace, id)?
        {
            return bundle.scan(from, to, direction, visit);
        }
        self.live.scan(from, to, direction, visit)
    }

    fn compiled(&self, namespace: NamespaceId, version: u64) -> Result<Arc<PolicySet>, Fault> {
        self.live.compiled(namespace, version)
    }

    fn destinations(
        &self,
        namespace: NamespaceId,
        version: u64,
    ) -> Result<Arc<Vec<Destination>>, Fault> {
        self.live.destinations(namespace, version)
    }

    fn channels(&self, namespace: NamespaceId, version: u64) -> Result<Arc<Vec<Channel>>, Fault> {
        self.live.channels(namespace, version)
    }
}

impl Archived for View<'_> {
    fn live(&self) -> &dyn Read {
        self.live
    }

    fn sealed_to(&self) -> Result<u64, Fault> {
        let sealed_to = match self.sealed_to.get() {
            Some(known) => known,
            None => catalog::state(self.live)?.sealed_to,
        };
        self.sealed_to.set(Some(sealed_to));
        Ok(sealed_to)
    }

    fn leaves_with_term(&self, term: &[u8], near: u64) -> Result<(Range<u64>, Vec<u64>), Fault> {
        let (range, rows) = self.audit_segment(near)?;
        let rows = between(rows, term, &table::end_of(term)).iter();
        Ok((range, rows.flat_map(|(key, row)| leaves_of(key, row)).collect()))
    }

    fn require_intents(&self, leaves: &[u64]) -> Result<usize, Fault> {
        let (mut segments, mut count) = (Vec::<IntentSegment>::new(), 0);
        for leaf in leaves {
            if let Some((namespace, id)) = self.intent_of_moved_leaf(*leaf)?
                && !segments
                    .iter()
                    .any(|one| one.namespace == namespace && (one.first..=one.last).contains(&id))
            {
                if segments.len() == INTENT_SEGMENTS_MAX {
                    break;
                }
                let segment = catalog::intent_segment(self.live, namespace, id)?;
                segments.push(segment.ok_or_else(|| missing("an intent segment"))?);
            }
            count += 1;
        }
        self.require(segments.iter().filter_map(|segment| segment.object.as_ref()))?;
        Ok(count)
    }

    fn intents_near(&self, namespace: NamespaceId, id: IntentId) -> Result<Vec<IntentId>, Fault> {
        let segment = catalog::intent_segment(self.live, namespace, id)?;
        let bundles = segment.map(|segment| self.current_bundles(&segment)).transpose()?;
        Ok(bundles.into_iter().flatten().map(|bundle| bundle.intent).collect())
    }

    fn proof_node(&self, level: u8, index: u64) -> Option<Hash> {
        let opened = self.opened.borrow();
        let found = opened.intent_objects.values().find_map(|one| one.proof_node(level, index));
        found.map(|node| node.0)
    }
}
