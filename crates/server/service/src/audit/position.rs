//! Refuses positions in the audit log that a restore has lost.
//!
//! A restored cluster uses the lost sequence numbers again, but no log index. The index that a
//! reader saw with its position therefore says which cluster the position came from.

use cluster_log::{Consistency, Progress};
use ledger::forms::audit::{Leaf, Term};
use ledger::query::{self, Direction, LeafSearch, Read};
use types::{LogIndex, NamespaceId};

use crate::request::call::Call;
use crate::response::problem::Problem;
use crate::response::times::iso;

const SEEN_INDEX: &str = "Gate-Seen-Index";

/// Where a reader continues.
#[derive(Clone, Copy)]
pub(crate) struct Position {
    /// The parameter that states it.
    pub(crate) field: &'static str,
    /// The first leaf that the reader may still need.
    pub(crate) next: u64,
    /// How many leaves the reader assumes to exist.
    pub(crate) size: u64,
    /// The log index that came with the position.
    pub(crate) seen: Option<LogIndex>,
    /// The read may come from a node that lags behind.
    pub(crate) may_lag: bool,
}

impl Position {
    /// The position of a caller that has read the leaves before `next`.
    pub(crate) fn new(call: &Call, field: &'static str, next: u64) -> Result<Self, Problem> {
        let text = call.headers.get(SEEN_INDEX).map(|value| value.to_str().unwrap_or_default());
        let seen = text.map(str::parse::<u64>).transpose().map_err(|_| {
            Problem::field(SEEN_INDEX, "expected the log index that came with the position")
        })?;
        let may_lag =
            call.freshness().is_ok_and(|read| matches!(read.consistency, Consistency::Stale));
        Ok(Self { field, next, size: next, seen: seen.map(LogIndex), may_lag })
    }

    /// Fails if the position is known to be from a period that a restore has lost.
    pub(crate) fn check(self, state: &dyn Read, progress: Progress) -> Result<(), Problem> {
        if self.size == 0 || query::cluster(state)?.is_none_or(|row| row.unknown_until.is_none()) {
            return Ok(());
        }
        let is_ahead = match self.seen {
            Some(seen) => seen > progress.index,
            None => self.size > query::tree_size(state)?,
        };
        let restore = match self.seen {
            _ if is_ahead && !self.may_lag => restores(state)?.pop(),
            Some(seen) => restores(state)?.into_iter().find(|leaf| leaf.index > seen),
            None => None,
        };
        let Some(restore) = restore else { return Ok(()) };
        // The log entry of the restore can record other events before the restore itself.
        let mut kept = restore.sequence;
        while kept > 0 && leaf_index(state, kept - 1)? == restore.index {
            kept -= 1;
        }
        if self.size <= kept {
            return Ok(());
        }
        let message = format!(
            "this position does not exist since the cluster was restored at {}. Audit entries \
             from {kept} on were lost, and their numbers are used again",
            iso(restore.time),
        );
        Err(match self.next.min(kept).checked_sub(1) {
            Some(after) => Problem::field(self.field, format!("{message}; continue after {after}"))
                .with(|body| &mut body.resume_after, after),
            None => Problem::field(self.field, format!("{message}; start from the first page")),
        })
    }
}

/// The index of the log entry that recorded a leaf.
pub(crate) fn leaf_index(state: &dyn Read, sequence: u64) -> Result<LogIndex, Problem> {
    let (leaf, _) = query::leaf(state, sequence)?.ok_or_else(Problem::internal)?;
    Ok(leaf.index)
}

/// The leaves that record restores, oldest first.
fn restores(state: &dyn Read) -> Result<Vec<Leaf>, Problem> {
    let (namespaces, terms) = (query::shown_to(NamespaceId::DEFAULT), [Term::kind("lineage")]);
    let mut search = LeafSearch {
        namespaces: &namespaces,
        terms: &terms,
        intent: None,
        from: 0,
        to: u64::MAX,
        order: Direction::Ascending,
        limit: 16,
    };
    let mut leaves = Vec::new();
    loop {
        // Leaves about no intent stay live.
        let found = query::search(query::live(state), search)?;
        leaves.extend(found.entries.into_iter().map(|entry| entry.leaf));
        let Some(last) = found.next else { return Ok(leaves) };
        search.from = last + 1;
    }
}
