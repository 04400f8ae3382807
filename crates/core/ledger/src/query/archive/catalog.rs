//! The catalog: which object of the bucket has a leaf, an intent or an order.
//!
//! Segments do not overlap and are stored under their last number, so one seek finds each.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::Decode;
use types::codec::decode;
use types::{ExecutionId, IntentId, LogIndex, LogTime, NamespaceId};

use crate::forms::archive::{ArchiveState, AuditSegment, IntentSegment, ObjectRef};
use crate::forms::table::{self, Meta, Table, inline};
use crate::forms::{Fault, missing};
use crate::query::archive::scans::scan_numbers;
use crate::query::decoded;
use crate::query::outward::keys;
use crate::query::read::{Direction, Read};
use crate::query::state::{go_on, namespaces};

/// Without these bits, an id counts periods of about a minute.
const SLOT_BITS: u32 = 39;

/// How far archiving has come.
pub fn state(ledger: &(impl Read + ?Sized)) -> Result<ArchiveState, Fault> {
    let row = decoded::row::<ArchiveState>(ledger, &inline::meta(Meta::Archive), "archive state")?;
    Ok(row.map_or_else(ArchiveState::default, |row| *row))
}

/// The audit segment that has a leaf.
pub fn audit_segment(
    ledger: &(impl Read + ?Sized),
    leaf: u64,
) -> Result<Option<AuditSegment>, Fault> {
    Ok(audit_segments(ledger, leaf, 1)?.pop())
}

/// The audit segments from the one that has a leaf on.
pub fn audit_segments(
    ledger: &(impl Read + ?Sized),
    from_leaf: u64,
    limit: usize,
) -> Result<Vec<AuditSegment>, Fault> {
    rows_from(&ledger, NamespaceId::CLUSTER, Table::AuditSegments, from_leaf, limit)
}

/// A position in the list of all objects that the catalog refers to.
#[derive(Debug, Clone)]
pub struct ObjectCursor {
    next_leaf: u64,
    /// The unfinished namespaces, each with its next id.
    namespaces: Vec<(NamespaceId, IntentId)>,
}

impl ObjectCursor {
    const PAGE_SEGMENTS: usize = 256;

    /// The position before the first object.
    pub fn new(ledger: &(impl Read + ?Sized)) -> Result<Self, Fault> {
        let rows = namespaces(ledger)?;
        Ok(Self {
            next_leaf: 0,
            namespaces: rows.iter().map(|row| (row.id, IntentId(0))).collect(),
        })
    }

    /// The next objects, which may be none, or `None` at the end.
    pub fn next_page(
        &mut self,
        ledger: &(impl Read + ?Sized),
    ) -> Result<Option<Vec<ObjectRef>>, Fault> {
        let sealed = audit_segments(ledger, self.next_leaf, Self::PAGE_SEGMENTS)?;
        if let Some(newest) = sealed.last() {
            self.next_leaf = newest.end;
            return Ok(Some(sealed.into_iter().map(|segment| segment.object).collect()));
        }
        let Some((namespace, from)) = self.namespaces.pop() else { return Ok(None) };
        let moved = intent_segments(ledger, namespace, from, Self::PAGE_SEGMENTS)?;
        self.namespaces.extend(moved.last().map(|newest| (namespace, IntentId(newest.last.0 + 1))));
        Ok(Some(moved.into_iter().filter_map(|segment| segment.object).collect()))
    }
}

/// The intent segment whose range has an id.
pub fn intent_segment(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
) -> Result<Option<IntentSegment>, Fault> {
    Ok(intent_segments(ledger, namespace, id, 1)?.pop().filter(|segment| segment.first <= id))
}

/// The intent segments that end at an id or later.
pub fn intent_segments(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    from: IntentId,
    limit: usize,
) -> Result<Vec<IntentSegment>, Fault> {
    rows_from(&ledger, namespace, Table::IntentSegments, from.0, limit)
}

/// The last intent segment that begins before an id.
pub fn intent_segment_before(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    before: IntentId,
) -> Result<Option<IntentSegment>, Fault> {
    let around = intent_segment(ledger, namespace, before)?;
    if let Some(segment) = around.filter(|segment| segment.first < before) {
        return Ok(Some(segment));
    }
    let [from, to] = [0, before.0].map(|id| table::with_u64(namespace, Table::IntentSegments, id));
    let mut found = None;
    ledger.scan(&from, &to, Direction::Descending, &mut |_, row| {
        found = Some(decode::<IntentSegment>(row, "intent segment"));
        go_on(false)
    })?;
    Ok(found.transpose()?)
}

/// The intent segment with the highest ids.
pub fn last_intent_segment(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Option<IntentSegment>, Fault> {
    intent_segment_before(ledger, namespace, IntentId(u64::MAX))
}

/// Whether only the bucket can tell if there is an intent with this id.
pub fn may_be_archived(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    id: IntentId,
) -> Result<bool, Fault> {
    // Every submit asks, and the first condition answers it from a cached row.
    Ok(Some(id) <= state(ledger)?.highest_id
        && !is_live(&ledger, namespace, id)?
        && intent_segment(ledger, namespace, id)?.is_some_and(|segment| segment.object.is_some()))
}

/// The number under which the catalog lists the audit segments that may name an order.
#[must_use]
pub fn order_slot(id: ExecutionId) -> u64 {
    id.0 >> SLOT_BITS
}

/// The audit segments that may name an order, oldest first.
pub fn order_segments(
    ledger: &(impl Read + ?Sized),
    id: ExecutionId,
) -> Result<Vec<AuditSegment>, Fault> {
    let list = table::with_u64(NamespaceId::CLUSTER, Table::OrderSegments, order_slot(id));
    let listed = keys(ledger, &list, &table::end_of(&list), usize::MAX)?;
    let leaves = listed.iter().filter_map(|key| table::last_u64(key));
    leaves.map(|leaf| audit_segment(ledger, leaf)?.ok_or_else(|| missing("a segment"))).collect()
}

/// Intent segments that must be rewritten, because some of their intents were recalled.
pub fn stale(ledger: &(impl Read + ?Sized), limit: usize) -> Result<Vec<IntentSegment>, Fault> {
    let list = table::prefix(NamespaceId::CLUSTER, Table::StaleSegments);
    let listed = keys(ledger, &list, &table::end_of(&list), limit)?;
    let mut segments = Vec::new();
    for (namespace, last) in listed.iter().filter_map(|key| table::last_in_namespace(key)) {
        let segment = intent_segment(ledger, namespace, IntentId(last))?;
        segments.push(segment.ok_or_else(|| missing("a segment"))?);
    }
    Ok(segments)
}

/// The names of replaced objects, each with the index and time of the entry that replaced it.
pub fn retired(
    ledger: &(impl Read + ?Sized),
    after: LogIndex,
    limit: usize,
) -> Result<Vec<(LogIndex, LogTime, String)>, Fault> {
    let from = after.0.saturating_add(1);
    rows_from(&ledger, NamespaceId::CLUSTER, Table::RetiredObjects, from, limit)
}

pub(crate) fn is_live(
    ledger: &dyn Read,
    namespace: NamespaceId,
    id: IntentId,
) -> Result<bool, Fault> {
    Ok(ledger.get_borrowed(&inline::intent(namespace, id))?.is_some())
}

fn rows_from<T: for<'b> Decode<'b, ()>>(
    ledger: &dyn Read,
    namespace: NamespaceId,
    kind: Table,
    from: u64,
    limit: usize,
) -> Result<Vec<T>, Fault> {
    let mut rows = Vec::new();
    scan_numbers(ledger, namespace, kind, &(from..=u64::MAX), |_, _, row| {
        rows.push(decode(row, "a row of the archive's catalog")?);
        Ok(rows.len() < limit)
    })?;
    rows.truncate(limit);
    Ok(rows)
}
