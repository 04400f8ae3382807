//! Decides when a node compacts its state to free the space of archived intents.

use std::error::Error;
use std::time::Duration;

use ledger::forms::Fault;
use ledger::query::{self, Read, archive};
use store::state::StateStore;

/// Fewer intents are not worth a compaction.
const ARCHIVED_MIN: u64 = 10_000;

/// The files may have one archived intent for this many live ones.
const LIVE_PER_ARCHIVED: u64 = 5;

const CHECK_EVERY: Duration = Duration::from_secs(5);
const RETRY_AFTER: Duration = Duration::from_secs(10 * 60);

/// Compacts the state if that is due, and returns the shortest time until the next call.
pub(super) fn compact_if_due(state: &StateStore, reserve_bytes: u64) -> Duration {
    match attempt(state, reserve_bytes) {
        Ok(()) => CHECK_EVERY,
        Err(error) => {
            tracing::warn!(%error, "cannot free the space of archived intents, retrying later");
            RETRY_AFTER
        }
    }
}

fn attempt(state: &StateStore, reserve_bytes: u64) -> Result<(), Box<dyn Error>> {
    let archived = state.with_view(|view, _| archive::state(view))??.moved;
    let in_files = archived.saturating_sub(state.archived_at_compaction()?);
    if in_files >= ARCHIVED_MIN
        && in_files >= state.with_view(|view, _| live_intents(view))?? / LIVE_PER_ARCHIVED
    {
        state.compact(archived, reserve_bytes)?;
        tracing::info!(intents = in_files, "freed the space of archived intents");
    }
    Ok(())
}

fn live_intents(view: &dyn Read) -> Result<u64, Fault> {
    let mut total = 0;
    for namespace in query::namespaces(view)? {
        let counts = query::phase_counts(view, namespace.id)?;
        total += counts.iter().map(|(_, count)| count).sum::<u64>();
    }
    Ok(total)
}
