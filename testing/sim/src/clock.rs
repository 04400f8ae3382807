//! The clocks of the simulated machines: each is off by some milliseconds, any number of them may
//! jump, and in some runs one runs fast or slow. Log time must not follow a jump.
//!
//! A cluster that was restarted has to trust its wall clocks. Only one node of a run therefore
//! starts with a clock that has jumped, and the others see a jump once they know the log time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use gate::Gate;
use parking_lot::Mutex;
use rand::RngExt as _;
use rand::rngs::StdRng;
use replica::clock::{Reading, TimeSource};

/// When the simulation begins, in microseconds since the Unix epoch: 2026-01-01.
const EPOCH_US: u64 = 1_767_225_600_000_000;

/// One run in this many has a clock with a wrong rate.
const ONE_IN_DRIFTS: u64 = 5;

/// The jumps of a run, in turn: how many other clocks jump with a node's, and in which direction.
const JUMPS: [(usize, i64); 5] = [(1, 1), (0, 1), (1, -1), (2, 1), (0, -1)];

/// How often each node's log time is checked.
const CHECK_EVERY: Duration = Duration::from_millis(100);

/// A clock whose rate is wrong for a complete run.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Drift {
    pub(crate) node: u64,
    percent: u64,
}

impl Drift {
    /// Determined by the seed without a random number, so that everything else is as it would be
    /// without it.
    pub(crate) fn of(seed: u64) -> Option<Self> {
        let turn = (seed % ONE_IN_DRIFTS == ONE_IN_DRIFTS - 1).then_some(seed / ONE_IN_DRIFTS)?;
        Some(Self { node: 1 + turn % 3, percent: if turn % 2 == 0 { 95 } else { 105 } })
    }
}

/// The clocks of all machines. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Clocks(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    ahead_us: BTreeMap<u64, u64>,
    drift: Option<Drift>,
    /// The jumps that have not ended, by the node whose fault they belong to.
    jumps: BTreeMap<u64, Jump>,
    jumps_begun: usize,
    /// The node that sees jumps ahead from the moment it starts.
    starts_wrong: Option<u64>,
    /// The nodes that have learned the log time since they last started.
    know_time: BTreeSet<u64>,
}

struct Jump {
    nodes: Vec<u64>,
    by_us: i64,
}

/// What a correct clock shows, in Unix milliseconds.
pub(crate) fn shown_ms(elapsed: Duration) -> u64 {
    (EPOCH_US + micros(elapsed)) / 1_000
}

pub(crate) fn micros(span: Duration) -> u64 {
    u64::try_from(span.as_micros()).unwrap_or(u64::MAX)
}

impl Clocks {
    /// Random offsets: the clocks of one cluster differ by some milliseconds.
    pub(crate) fn drawn(
        plan: &mut StdRng,
        nodes: impl Iterator<Item = u64>,
        drift: Option<Drift>,
    ) -> Self {
        let ahead_us = nodes.map(|node| (node, plan.random_range(0..50_000))).collect();
        Self(Arc::new(Mutex::new(State { ahead_us, drift, ..State::default() })))
    }

    /// Makes the clock of a node jump by this much, often together with others.
    pub(crate) fn jump(&self, node: u64, by: Duration) {
        let mut state = self.0.lock();
        let (more, direction) = JUMPS[state.jumps_begun % JUMPS.len()];
        let from_node = state.ahead_us.keys().copied().cycle().skip_while(|other| *other != node);
        let nodes: Vec<u64> = from_node.take(1 + more).collect();
        tracing::info!(?nodes, direction, "clocks jump");
        state.jumps.insert(node, Jump { nodes, by_us: direction * micros(by).cast_signed() });
        state.jumps_begun += 1;
        state.starts_wrong.get_or_insert(node);
    }

    /// Undoes the jump that began with this node.
    pub(crate) fn correct(&self, node: u64) {
        self.0.lock().jumps.remove(&node);
    }

    /// The clock as a node that starts now reads it.
    pub(crate) fn seen_from_now(&self, node: u64) -> impl TimeSource {
        self.0.lock().know_time.remove(&node);
        NodeClock { clocks: self.clone(), node, began: tokio::time::Instant::now() }
    }

    /// Checks a node's log time against the true time for as long as the node runs. A panic ends
    /// the run as a violation.
    pub(crate) async fn check(self, node: u64, gate: Arc<Gate>) {
        while !gate.log().knows_time() {
            tokio::time::sleep(CHECK_EVERY).await;
        }
        self.0.lock().know_time.insert(node);
        loop {
            let elapsed = turmoil::sim_elapsed().unwrap_or_default();
            let off = Duration::from_millis(gate.now().0.abs_diff(shown_ms(elapsed)));
            // A drifting clock and the slewing of log time can each add 5 %.
            let allowed = elapsed / 8 + Duration::from_secs(5);
            assert!(off <= allowed, "the log time of node {node} is off by {off:?}");
            tokio::time::sleep(CHECK_EVERY).await;
        }
    }
}

/// The clock of one node, and the moment from which its monotonic time counts.
struct NodeClock {
    clocks: Clocks,
    node: u64,
    began: tokio::time::Instant,
}

impl TimeSource for NodeClock {
    fn read(&self) -> Reading {
        let (state, node) = (self.clocks.0.lock(), self.node);
        let drift = state.drift.filter(|drift| drift.node == node);
        let shown = |span: Duration| micros(span) / 100 * drift.map_or(100, |drift| drift.percent);
        let is_seen = |jump: &&Jump| {
            let is_seen_from_start = jump.by_us > 0 && state.starts_wrong == Some(node);
            jump.nodes.contains(&node) && (is_seen_from_start || state.know_time.contains(&node))
        };
        let jumped_us: i64 = state.jumps.values().filter(is_seen).map(|jump| jump.by_us).sum();
        let elapsed = turmoil::sim_elapsed().unwrap_or_default();
        let wall_us = EPOCH_US + shown(elapsed) + state.ahead_us.get(&node).unwrap_or(&0);
        Reading {
            wall_us: wall_us.saturating_add_signed(jumped_us),
            mono_us: shown(self.began.elapsed()),
        }
    }
}
