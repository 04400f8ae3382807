//! Writes intent segments: new ones, and replacements that add or drop intents.
//!
//! Promise: a segment that cannot be read holds up no other.

use std::ops::{ControlFlow, RangeInclusive};

use ledger::forms::archive::{Bundle, IntentSegment};
use ledger::forms::{Fault, table};
use ledger::query::archive::{self, draft_move};
use ledger::query::{self, Direction, Read};
use types::{IntentId, LogTime, NamespaceId};

use crate::error::ArchiveError;
use crate::leader::{Leader, Turn};
use crate::settings::millis;

/// Intents can grow after their range was cut. Those beyond this size stay live, because the
/// bucket's client would refuse to download a much larger object.
const OBJECT_BYTES_MAX: u64 = 96 * 1024 * 1024;

const STALE_AT_ONCE: usize = 1_000;

type Ids = RangeInclusive<IntentId>;

/// Cuts new segments until none is due. The namespaces take turns.
pub(crate) async fn move_due(leader: &Leader<'_>) -> Result<(), ArchiveError> {
    let mut has_more = true;
    while std::mem::take(&mut has_more) {
        for namespace in namespaces(leader).await? {
            let Some(ids) = next_range(leader, namespace).await? else { continue };
            let mut added = add_movable(leader, namespace, ids.clone()).await;
            if matches!(added, Err(ArchiveError::Outdated)) {
                added = add_movable(leader, namespace, ids.clone()).await;
            }
            if leader.isolate(added).await?.is_some() {
                // An empty segment lets later ranges proceed. `move_late` fills it, or reports why
                // it cannot.
                write(leader, leader.turn().await, namespace, ids, Vec::new()).await?;
            }
            has_more = true;
        }
    }
    Ok(())
}

/// Moves the intents that were recalled, or that had to stay when their segment was written.
pub(crate) async fn move_late(leader: &Leader<'_>) -> Result<(), ArchiveError> {
    let mut failure = None;
    for namespace in namespaces(leader).await? {
        let mut from = IntentId(0);
        while let Some(segment) =
            leader.node.read_live(move |state| next_with_live(state, namespace, from)).await?
        {
            let added = add_movable(leader, namespace, segment.first..=segment.last).await;
            failure = leader.isolate(added).await?.or(failure);
            from = IntentId(segment.last.0 + 1);
        }
    }
    failure.map_or(Ok(()), Err)
}

/// Replaces the objects that contain recalled intents, which drops their keys.
pub(crate) async fn rewrite_stale(leader: &Leader<'_>) -> Result<(), ArchiveError> {
    let mut failure = None;
    for segment in leader.node.read_live(|state| archive::stale(state, STALE_AT_ONCE)).await? {
        // Nothing is added, because the command that caused a recall may still be on its way.
        let (turn, ids) = (leader.turn().await, segment.first..=segment.last);
        let written = write(leader, turn, segment.namespace, ids, Vec::new()).await;
        failure = leader.isolate(written).await?.or(failure);
    }
    failure.map_or(Ok(()), Err)
}

pub(crate) async fn namespaces(leader: &Leader<'_>) -> Result<Vec<NamespaceId>, ArchiveError> {
    let rows = leader.node.read_live(|state| query::namespaces(state)).await?;
    Ok(rows.iter().map(|row| row.id).collect())
}

/// The next range, if it is full or has waited long enough.
async fn next_range(
    leader: &Leader<'_>,
    namespace: NamespaceId,
) -> Result<Option<Ids>, ArchiveError> {
    let node = leader.node;
    // Intents end later than their ids say. Waiting for that saves most rewrites.
    let (due, overdue) = (node.cutoff(leader.patience / 2), node.cutoff(leader.patience));
    let intents_max = node.settings.intents_max;
    node.read_live(move |state| {
        let Some(live_since) = archive::state(state)?.live_since else { return Ok(None) };
        let range = |before: LogTime, max| {
            archive::next_range(state, namespace, before.min(live_since), max)
        };
        let Some((ids, is_full)) = range(due, intents_max)? else { return Ok(None) };
        Ok((is_full || range(overdue, 1)?.is_some()).then_some(ids))
    })
    .await
}

/// The segment of the first live intent from an id on.
fn next_with_live(
    state: &dyn Read,
    namespace: NamespaceId,
    from: IntentId,
) -> Result<Option<IntentSegment>, Fault> {
    let [from, to] = [from, IntentId(u64::MAX)].map(|id| table::intent(namespace, id));
    let mut first = None;
    state.scan(&from, &to, Direction::Ascending, &mut |key, _| {
        first = table::last_u64(key).map(IntentId);
        ControlFlow::Break(())
    })?;
    let Some(first) = first else { return Ok(None) };
    Ok(archive::intent_segments(state, namespace, first, 1)?.pop())
}

/// Writes the segment of a range with all that can move.
async fn add_movable(
    leader: &Leader<'_>,
    namespace: NamespaceId,
    ids: Ids,
) -> Result<(), ArchiveError> {
    let turn = leader.turn().await;
    let (now, range) = (leader.node.gate.now(), ids.clone());
    let soon = now.plus_ms(millis(leader.node.settings.after));
    let chosen = leader.node.read_live(move |state| {
        let segment = archive::intent_segment(state, namespace, *range.end())?;
        let mut bytes = segment.and_then(|segment| segment.object).map_or(0, |object| object.bytes);
        let mut chosen = Vec::new();
        for bundle in archive::movable(state, namespace, range, now)? {
            // Retention would have to recall it.
            let waits = archive::prune_at(state, namespace, &bundle)?.is_some_and(|at| at <= soon);
            let grown = bytes + bundle.bytes() as u64;
            if !waits && grown <= OBJECT_BYTES_MAX {
                bytes = grown;
                chosen.push(bundle);
            }
        }
        Ok(chosen)
    });
    write(leader, turn, namespace, ids, chosen.await?).await
}

/// Writes the segment of a range, unless that would change nothing.
async fn write(
    leader: &Leader<'_>,
    turn: Turn<'_>,
    namespace: NamespaceId,
    ids: Ids,
    added: Vec<Bundle>,
) -> Result<(), ArchiveError> {
    let node = leader.node;
    let drafted = node.read_archived(move |view| {
        let old = archive::intent_segment(view, namespace, *ids.end())?;
        if added.is_empty() && old.as_ref().is_some_and(|segment| !segment.has_stale_copies) {
            return Ok(None);
        }
        let replaces = old.is_some_and(|segment| segment.object.is_some());
        let draft = draft_move(view, namespace, ids.clone(), added.clone())?;
        Ok(Some((archive::state(view)?.step, draft, replaces)))
    });
    let Some((step, draft, replaces)) = drafted.await? else { return Ok(()) };
    leader.commit(turn, step, draft).await?;
    let counter = if replaces { &node.meters.rewrites } else { &node.meters.moves };
    counter.increment(1);
    Ok(())
}
