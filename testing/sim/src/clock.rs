//! The clocks of the simulated machines: each is off by some milliseconds, one may jump, and in
//! some runs one runs fast or slow.
//!
//! Invariant: at most one clock is wrong, since the majority determines the time.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use rand::RngExt as _;
use rand::rngs::StdRng;
use replica::clock::{Reading, TimeSource};

/// When the simulation begins, in microseconds since the Unix epoch: 2026-01-01.
const EPOCH_US: u64 = 1_767_225_600_000_000;

/// One run in this many has a clock with a wrong rate.
const ONE_IN_DRIFTS: u64 = 5;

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

/// The clock of one machine. Cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct Clock {
    ahead_us: Arc<AtomicU64>,
    /// 100 for the right rate.
    percent: u64,
}

/// What a correct clock shows, in Unix milliseconds.
pub(crate) fn shown_ms(elapsed: Duration) -> u64 {
    (EPOCH_US + micros(elapsed)) / 1_000
}

pub(crate) fn micros(span: Duration) -> u64 {
    u64::try_from(span.as_micros()).unwrap_or(u64::MAX)
}

impl Clock {
    /// A random offset: the clocks of one cluster differ by some milliseconds.
    pub(crate) fn drawn(plan: &mut StdRng, node: u64, drift: Option<Drift>) -> Self {
        let drift = drift.filter(|drift| drift.node == node);
        Self {
            ahead_us: Arc::new(AtomicU64::new(plan.random_range(0..50_000))),
            percent: drift.map_or(100, |drift| drift.percent),
        }
    }

    /// Jumps ahead by this much, or back.
    pub(crate) fn jump(&self, by: Duration, is_back: bool) {
        if is_back {
            self.ahead_us.fetch_sub(micros(by), Ordering::Relaxed);
        } else {
            self.ahead_us.fetch_add(micros(by), Ordering::Relaxed);
        }
    }

    /// The clock as a node that starts now reads it.
    pub(crate) fn seen_from_now(&self) -> impl TimeSource {
        ClockState { clock: self.clone(), began: tokio::time::Instant::now() }
    }
}

/// A clock, and the moment from which its monotonic time counts.
struct ClockState {
    clock: Clock,
    began: tokio::time::Instant,
}

impl TimeSource for ClockState {
    fn read(&self) -> Reading {
        let Clock { ahead_us, percent } = &self.clock;
        let shown = |span: Duration| micros(span) / 100 * percent;
        Reading {
            wall_us: EPOCH_US
                + shown(turmoil::sim_elapsed().unwrap_or_default())
                + ahead_us.load(Ordering::Relaxed),
            mono_us: shown(self.began.elapsed()),
        }
    }
}
