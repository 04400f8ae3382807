//! Backtests: a candidate policy judges past intents again, in the order of the audit log.
//!
//! A backtest advances in short steps, each on a view of the ledger, so that it can share the pool
//! for long reads. Its counters are first filled with what happened before the period.
//! Invariant: it writes nothing and reads no destination. An intent for which something was not
//! recorded is counted as not judged, and never guessed.

mod gaps;
mod past;
mod recent;
mod replay;
mod report;
mod waiting;

use std::sync::Arc;

use ledger::forms::audit::{Leaf, LeafBody, Term};
use ledger::query::archive::{self, first_live_leaf_since};
use ledger::query::{self, Direction, Read};
use ledger::session::Counters;
use policy::PolicySet;
use policy_compiler::Engine;
use types::limits::{BACKTEST_ROWS_MAX, BACKTEST_STEP_BYTES_MAX, BACKTEST_STEP_LEAVES_MAX};
use types::{LogTime, NamespaceId};

pub use self::recent::recent_traffic;
use self::replay::Replay;
pub use self::report::{Change, ChangeKind, Example, NotJudged, PeopleDecided, Report};
pub use self::waiting::{Waiting, waiting};
use crate::errors::GateError;
use crate::intents::engines::InForce;

/// An open intent takes as much memory as this many counters.
const ROWS_OF_AN_INTENT: usize = 6;

/// Which intents a backtest judges.
#[derive(Debug, Clone, Copy)]
pub struct Period {
    /// Those that were submitted from this time on.
    pub since: LogTime,
    /// Those that were submitted before this time.
    pub until: LogTime,
    /// Only the newest of them, if there are more than this.
    pub last: Option<usize>,
}

/// A backtest in progress.
pub struct Backtest {
    counters: Counters,
    replay: Replay,
    period: Period,
    /// The leaf at which the counters begin to fill.
    first: u64,
    next: u64,
    live_since: Option<LogTime>,
}

impl Backtest {
    /// Prepares a backtest of the live part of the log, as it is in this view.
    ///
    /// # Errors
    /// [`GateError::Fault`] if state cannot be read; so for every method here.
    pub fn begin(
        state: &dyn Read,
        namespace: NamespaceId,
        set: Arc<PolicySet>,
        mut period: Period,
    ) -> Result<Self, GateError> {
        let end = first_live_leaf_since(state, period.until)?;
        let mut start = first_live_leaf_since(state, period.since)?.min(end);
        if let Some(last) = period.last
            && let Some(leaf) = nth_last(state, namespace, "intent_submitted", start..end, last)?
        {
            (start, period.since) = (leaf.sequence, leaf.time);
        }
        let looks_back_to = set.looks_back_to(period.since);
        let needed_since = looks_back_to.unwrap_or(period.since);
        let live_since = archive::state(state)?.live_since.filter(|start| needed_since < *start);
        let first = match looks_back_to {
            Some(time) => first_live_leaf_since(state, time)?.min(start),
            None => start,
        };
        let destinations = destinations_before(state, namespace, first)?;
        let engine = Arc::new(Engine::new(set.clone(), Counters::POLICY_VERSION));
        let candidate = InForce::trying(engine, state, namespace, destinations)?;
        let mut replay = Replay::new(namespace, candidate, start..end, looks_back_to.is_some());
        if let Some(live_since) = live_since {
            period.since = period.since.max(live_since).min(period.until);
            replay.begins_at(live_since);
        }
        Ok(Self { counters: Counters::new(set), replay, period, first, next: first, live_since })
    }

    /// Where the live period begins, if the period or its counters would need earlier intents.
    #[must_use]
    pub fn live_since(&self) -> Option<LogTime> {
        self.live_since
    }

    /// Whether its next leaves have been archived since it began, so that it cannot go on.
    ///
    /// # Errors
    /// See [`Self::begin`].
    pub fn is_overtaken(&self, state: &dyn Read) -> Result<bool, GateError> {
        Ok(self.next < archive::state(state)?.sealed_to)
    }

    /// Replays the next leaves.
    ///
    /// # Errors
    /// See [`Self::begin`].
    pub fn step(&mut self, state: &dyn Read) -> Result<(), GateError> {
        let Self { counters, replay, next, .. } = self;
        let end = replay.period.end.min(*next + BACKTEST_STEP_LEAVES_MAX);
        let leaves = query::leaves_in(state, *next..end)?;
        replay.payload_bytes = 0;
        counters.update(|counters| {
            for leaf in &leaves {
                replay.take(state, counters, leaf)?;
                *next += 1;
                if replay.payload_bytes >= BACKTEST_STEP_BYTES_MAX {
                    break;
                }
            }
            Ok(())
        })
    }

    /// How many leaves it has replayed, and how many there are.
    #[must_use]
    pub fn progress(&self) -> (u64, u64) {
        (self.next - self.first, self.replay.period.end - self.first)
    }

    /// Whether every leaf was replayed.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.next == self.replay.period.end
    }

    /// Whether it has outgrown [`BACKTEST_ROWS_MAX`], so that it must not go on.
    #[must_use]
    pub fn is_too_large(&self) -> bool {
        let intents = self.replay.open_intents() + self.replay.report.changes.len();
        self.counters.rows() + intents * ROWS_OF_AN_INTENT > BACKTEST_ROWS_MAX
    }

    /// The period that it covers, and what it has found.
    #[must_use]
    pub fn finish(self) -> (Period, Report) {
        (self.period, Report { unmatched: self.replay.traffic.notes(), ..self.replay.report })
    }
}

/// The version of the destinations that was in force before a leaf.
fn destinations_before(
    state: &dyn Read,
    namespace: NamespaceId,
    leaf: u64,
) -> Result<Option<u64>, GateError> {
    let applied = nth_last(state, namespace, "destinations_applied", 0..leaf, 1)?;
    Ok(applied.and_then(|leaf| match leaf.body {
        LeafBody::DestinationsApplied { version, .. } => Some(version),
        _ => None,
    }))
}

/// The n-th last leaf of a kind in a range; 1 is the last.
fn nth_last(
    state: &dyn Read,
    namespace: NamespaceId,
    kind: &str,
    mut range: std::ops::Range<u64>,
    mut n: usize,
) -> Result<Option<Leaf>, GateError> {
    loop {
        let search = query::LeafSearch {
            namespaces: &[namespace],
            terms: &[Term::kind(kind)],
            intent: None,
            from: range.start,
            to: range.end,
            order: Direction::Descending,
            limit: n,
        };
        let mut page = query::search(state, search)?;
        n -= page.entries.len();
        match page.next {
            _ if n == 0 => return Ok(page.entries.pop().map(|entry| entry.leaf)),
            Some(next) => range.end = next,
            None => return Ok(None),
        }
    }
}
