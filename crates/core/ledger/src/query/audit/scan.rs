//! Reads the live audit leaves of one namespace in bulk, newest first, without their texts.
//!
//! Invariant: one call reads a bounded number of leaves and says where the next one continues, so
//! that each leaf of the requested kinds is visited exactly once.

use alloc::vec::Vec;
use core::ops::{ControlFlow, Range};

use types::NamespaceId;
use types::codec::decode;
use types::limits::PAGE_BYTES_MAX;

use crate::forms::audit::{Leaf, Term};
use crate::forms::{Fault, table};
use crate::query::audit::leaves::{LeafSearch, search_any};
use crate::query::read::{Direction, Read, live};
use crate::query::state::go_on;

/// After this many unwanted leaves in a row, the index finds the next wanted one sooner.
const SKIPPED_MAX: usize = 256;

/// Which leaves a scan visits.
#[derive(Debug, Clone)]
pub struct LeafScan<'s> {
    /// The namespace of the leaves.
    pub namespace: NamespaceId,
    /// They have one of these kinds.
    pub kinds: &'s [&'s str],
    /// Their sequence numbers.
    pub range: Range<u64>,
    /// The number of leaves to read at most, wanted or not. At least one is read.
    pub limit: usize,
}

/// How far a scan has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Scanned {
    /// The end of the range that is left. It equals the start if nothing is left.
    pub end: u64,
    /// The number of leaves that were read.
    pub read: u64,
}

/// Visits the newest leaves of a range, until a limit is reached or `visit` breaks.
///
/// # Errors
/// [`Fault`] if state cannot be read, and what `visit` returns.
pub fn scan_leaves(
    ledger: &(impl Read + ?Sized),
    scan: &LeafScan<'_>,
    visit: &mut dyn FnMut(Leaf) -> Result<ControlFlow<()>, Fault>,
) -> Result<Scanned, Fault> {
    let ledger = live(&ledger);
    let search = LeafSearch {
        namespaces: &[scan.namespace],
        terms: &[],
        intent: None,
        from: scan.range.start,
        to: scan.range.end,
        order: Direction::Descending,
        limit: 1,
    };
    let kinds: Vec<Term> = scan.kinds.iter().map(|kind| Term::kind(kind)).collect();
    let found = search_any(ledger, search, &kinds)?;
    let Some(newest) = found.entries.first() else {
        return Ok(Scanned { end: found.next.unwrap_or(scan.range.start), read: 0 });
    };
    let (from, to) = (scan.range.start, newest.leaf.sequence.saturating_add(1));
    let (mut end, mut read, mut bytes, mut skipped) = (from, 0_usize, 0_usize, 0_usize);
    let mut broken = None;
    ledger.scan(&table::leaf(from), &table::leaf(to), Direction::Descending, &mut |key, row| {
        let flow = decode::<Leaf>(row, "audit leaf").map_err(Fault::from).and_then(|leaf| {
            let is_wanted =
                leaf.namespace == scan.namespace && scan.kinds.contains(&leaf.body.kind());
            skipped = if is_wanted { 0 } else { skipped.saturating_add(1) };
            if is_wanted { visit(leaf) } else { Ok(ControlFlow::Continue(())) }
        });
        (read, bytes) = (read.saturating_add(1), bytes.saturating_add(row.len()));
        let has_room = read < scan.limit && bytes < PAGE_BYTES_MAX && skipped < SKIPPED_MAX;
        let continues = has_room && matches!(flow, Ok(ControlFlow::Continue(())));
        if !continues {
            end = table::last_u64(key).unwrap_or(from);
            broken = flow.err();
        }
        go_on(continues)
    })?;
    broken.map_or(Ok(Scanned { end, read: read as u64 }), Err)
}
