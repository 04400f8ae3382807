//! The feed of an agent: the audit leaves with which its intents entered a phase.
//!
//! It has no rows of its own. Invariant: a cursor is a position in the audit log, which is the same
//! on every node, so a reader misses nothing wherever it continues.

use alloc::vec::Vec;

use types::{AgentId, IntentId, LogIndex, LogTime, NamespaceId, Phase};

use crate::forms::Fault;
use crate::forms::audit::Term;
use crate::query::audit::leaf_times::first_segment_since;
use crate::query::audit::leaves::{LeafSearch, search};
use crate::query::read::{Direction, Read};
use crate::query::state::{self, tree_size};

/// An intent entered a phase.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PhaseChange {
    /// The position of its audit leaf.
    pub sequence: u64,
    /// The log index of its entry.
    pub index: LogIndex,
    /// When.
    pub at: LogTime,
    /// Which intent.
    pub intent: IntentId,
    /// The kind of its audit leaf.
    pub event: &'static str,
    /// The phase.
    pub phase: Phase,
}

/// One page of a feed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FeedPage {
    /// Oldest first; there may be none even if more follow.
    pub changes: Vec<PhaseChange>,
    /// The last leaf that was examined.
    pub next: u64,
    /// Later leaves exist already.
    pub has_more: bool,
}

/// The changes among at most `limit` leaves about an agent's intents after the leaf `after`.
pub fn feed(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    agent: AgentId,
    after: u64,
    limit: usize,
) -> Result<FeedPage, Fault> {
    let size = tree_size(ledger)?;
    let mut from = after.saturating_add(1);
    if let Some(archived) = ledger.archived()
        && from < archived.sealed_to()?
        && let Some(row) = state::agent(ledger, namespace, agent)?
    {
        // A new agent should not have to page through years from before it existed.
        from = from.max(first_segment_since(&ledger, row.created_at)?);
    }
    let leaves = LeafSearch {
        namespaces: &[namespace],
        terms: &[Term::agent(agent)],
        intent: None,
        from,
        to: size,
        order: Direction::Ascending,
        limit,
    };
    let found = search(ledger, leaves)?;
    let changes = found.entries.iter().filter_map(|entry| {
        let leaf = &entry.leaf;
        Some(PhaseChange {
            sequence: leaf.sequence,
            index: leaf.index,
            at: leaf.time,
            intent: leaf.intent?,
            event: leaf.body.kind(),
            phase: leaf.body.phase()?,
        })
    });
    let next = found.next.unwrap_or(size.saturating_sub(1)).max(after);
    Ok(FeedPage { changes: changes.collect(), next, has_more: found.next.is_some() })
}
