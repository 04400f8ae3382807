//! Copies old audit leaves into segments.

use std::ops::Range;
use std::time::Duration;

use ledger::forms::Fault;
use ledger::forms::archive::SEAL_ALIGNMENT;
use ledger::query::archive::{self, draft_seal, first_live_leaf_since};
use ledger::query::{self, Read};
use types::LogTime;

use crate::error::ArchiveError;
use crate::leader::Leader;

/// The size of a segment's leaves, unless its first 256 are larger.
const LEAF_BYTES_MAX: usize = 8 * 1024 * 1024;

/// Seals every segment that is due.
pub(crate) async fn seal_due(leader: &Leader<'_>) -> Result<(), ArchiveError> {
    let node = leader.node;
    loop {
        let turn = leader.turn().await;
        let due = node.cutoff(Duration::ZERO);
        let (overdue, leaves_max) = (node.cutoff(leader.patience), node.settings.leaves_max);
        let drafted = node.read_live(move |state| {
            let Some(leaves) = next_leaves(state, due, overdue, leaves_max)? else {
                return Ok(None);
            };
            Ok(Some((archive::state(state)?.step, draft_seal(state, leaves)?)))
        });
        let Some((step, draft)) = drafted.await? else { return Ok(()) };
        leader.commit(turn, step, draft).await?;
        node.meters.seals.increment(1);
    }
}

/// The signed leaves from before `due`, if they fill a segment or begin before `overdue`.
fn next_leaves(
    state: &dyn Read,
    due: LogTime,
    overdue: LogTime,
    leaves_max: u64,
) -> Result<Option<Range<u64>>, Fault> {
    let aligned = |leaf: u64| leaf - leaf % SEAL_ALIGNMENT;
    let from = archive::state(state)?.sealed_to;
    let last_signed = query::checkpoint(state)?.map_or(0, |head| head.size.saturating_sub(1));
    let full = aligned(from + leaves_max.max(SEAL_ALIGNMENT));
    let end = aligned(first_live_leaf_since(state, due)?.min(last_signed)).min(full);
    if end <= from || (end < full && first_live_leaf_since(state, overdue)? == from) {
        return Ok(None);
    }
    let fitting = aligned(query::end_within(state, from..end, LEAF_BYTES_MAX)?);
    Ok(Some(from..fitting.max(from + SEAL_ALIGNMENT)))
}
