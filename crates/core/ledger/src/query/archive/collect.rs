//! Cuts the ranges of intent segments, and collects the bundles that can move.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::RangeInclusive;

use types::codec::{decode, encode};
use types::ids::compose;
use types::{IntentId, LogTime, NamespaceId, NodeId};

use crate::forms::archive::tables::BY_INTENT;
use crate::forms::archive::{Bundle, Rows};
use crate::forms::intents::Head;
use crate::forms::table::{self, Table};
use crate::forms::{Fault, missing};
use crate::query::archive::bundle::Intent;
use crate::query::archive::catalog::last_intent_segment;
use crate::query::archive::pins::{Pins, is_permanent};
use crate::query::archive::scans::{dense_ranges, scan_numbers};
use crate::query::read::Read;

/// A range ends once one of its tables has this many bytes.
const RANGE_BYTES_MAX: usize = 8 * 1024 * 1024;

/// A larger intent stays live, because its recall must fit into one log entry.
const BUNDLE_BYTES_MAX: usize = 32 * 1024 * 1024;

/// An intent with more leaves stays live too, because all other commands wait for a move.
const TRAIL_LEAVES_MAX: usize = 65_536;

/// The range of the next intent segment, and whether it is full. It has at most `max` intents,
/// whose ids are from before a time. `None` if there are none.
pub fn next_range(
    ledger: &dyn Read,
    namespace: NamespaceId,
    before: LogTime,
    max: usize,
) -> Result<Option<(RangeInclusive<IntentId>, bool)>, Fault> {
    if !is_permanent(ledger, namespace)? {
        return Ok(None);
    }
    let previous = last_intent_segment(ledger, namespace)?;
    let first = previous.map_or(0, |segment| segment.last.0.saturating_add(1));
    let old_enough = first..=compose(before.0, NodeId(0), 0).saturating_sub(1);
    let (mut count, mut last) = (0, first);
    scan_numbers(ledger, namespace, Table::Intents, &old_enough, |id, _, _| {
        (count, last) = (count + 1, id);
        Ok(count < max)
    })?;
    if count == 0 {
        return Ok(None);
    }
    let mut is_full = count >= max;
    for kind in [Table::Payloads, Table::PreviewChunks, Table::Lookups, Table::Contents] {
        let mut bytes = 0;
        scan_numbers(ledger, namespace, kind, &(first..=last), |id, _, row| {
            bytes += row.len();
            if bytes >= RANGE_BYTES_MAX {
                (last, is_full) = (id, true);
            }
            Ok(bytes < RANGE_BYTES_MAX)
        })?;
    }
    Ok(Some((IntentId(first)..=IntentId(last), is_full)))
}

/// The bundles of the live intents in a range that can move at a time, in ascending order.
pub fn movable(
    ledger: &dyn Read,
    namespace: NamespaceId,
    ids: RangeInclusive<IntentId>,
    now: LogTime,
) -> Result<Vec<Bundle>, Fault> {
    let pins = Pins::read(ledger, namespace, now)?;
    let (first, last) = ids.into_inner();
    let found = collect(ledger, namespace, &(first.0..=last.0), |head| !pins.keep_head(head))?;
    Ok(pins.unpinned(found)?.into_iter().map(|(bundle, _)| bundle).collect())
}

/// The live intents of a range that `is_wanted` selects, without those that are too large.
pub(crate) fn collect(
    ledger: &dyn Read,
    namespace: NamespaceId,
    ids: &RangeInclusive<u64>,
    is_wanted: impl Fn(&Head) -> bool,
) -> Result<Vec<(Bundle, Intent)>, Fault> {
    let mut found = Collector::default();
    scan_numbers(ledger, namespace, Table::Intents, ids, |id, key, row| {
        let head: Head = decode(row, "intent")?;
        if is_wanted(&head) {
            let leaves = alloc::vec![head.first_leaf];
            found.0.insert(id, Partial { rows: Vec::new(), bytes: 0, leaves });
            found.add(id, Table::Intents, key, row);
        }
        Ok(true)
    })?;
    if found.0.is_empty() {
        return Ok(Vec::new());
    }
    for kind in BY_INTENT.iter().copied().filter(|kind| *kind != Table::Intents) {
        scan_numbers(ledger, namespace, kind, ids, |id, key, row| {
            found.add(id, kind, key, row);
            Ok(true)
        })?;
    }
    found.add_leaves(ledger, namespace)?;
    let complete = found.0.into_iter().map(|(id, one)| one.complete(ledger, namespace, id));
    complete.filter_map(Result::transpose).collect()
}

/// Bundles that are being collected, by the ids of their intents.
#[derive(Default)]
struct Collector(BTreeMap<u64, Partial>);

struct Partial {
    rows: Rows,
    bytes: usize,
    leaves: Vec<u64>,
}

impl Collector {
    fn add(&mut self, id: u64, kind: Table, key: &[u8], row: &[u8]) {
        let Some(partial) = self.0.get_mut(&id) else { return };
        partial.rows.push((key.to_vec().into(), row.to_vec().into()));
        partial.bytes += key.len() + row.len();
        if kind == Table::IntentLeaves {
            partial.leaves.extend(table::last_u64(key));
        }
        if partial.bytes > BUNDLE_BYTES_MAX || partial.leaves.len() > TRAIL_LEAVES_MAX {
            self.0.remove(&id);
        }
    }

    fn add_leaves(&mut self, ledger: &dyn Read, namespace: NamespaceId) -> Result<(), Fault> {
        let mut owners = BTreeMap::new();
        for (id, partial) in &self.0 {
            owners.extend(partial.leaves.iter().map(|leaf| (*leaf, *id)));
        }
        let leaves: Vec<u64> = owners.keys().copied().collect();
        let tables = [(NamespaceId::CLUSTER, Table::Leaves), (namespace, Table::LeafDetails)];
        for range in dense_ranges(&leaves) {
            for (home, kind) in tables {
                scan_numbers(ledger, home, kind, &range, |leaf, key, row| {
                    if let Some(id) = owners.get(&leaf) {
                        self.add(*id, kind, key, row);
                    }
                    Ok(true)
                })?;
            }
        }
        Ok(())
    }
}

impl Partial {
    /// Adds the orders that the leaves name. Returns `None` if they make the bundle too large.
    fn complete(
        self,
        ledger: &dyn Read,
        namespace: NamespaceId,
        id: u64,
    ) -> Result<Option<(Bundle, Intent)>, Fault> {
        let mut bundle = Bundle { intent: IntentId(id), rows: self.rows };
        bundle.rows.sort_unstable();
        let intent = Intent::decode(namespace, &bundle)?;
        if intent.trail.len() != self.leaves.len() {
            return Err(missing("an audit leaf"));
        }
        for order in intent.orders() {
            let key = table::order(namespace, order);
            let row = ledger.get(&key)?.ok_or_else(|| missing("an order"))?;
            bundle.rows.push((key.into(), row.into()));
            bundle.rows.push((table::order_namespace(order).into(), encode(&namespace).into()));
        }
        bundle.rows.sort_unstable();
        Ok((bundle.bytes() <= BUNDLE_BYTES_MAX).then_some((bundle, intent)))
    }
}
