//! The time that passes without a test's doing.

use std::time::UNIX_EPOCH;

use tokio::runtime::Handle;
use tokio::time::Instant;
use types::LogTime;

/// Measures time by the clock of one runtime, which may be paused.
pub(crate) struct Stopwatch {
    runtime: Handle,
    started: Instant,
}

impl Stopwatch {
    pub(crate) fn start() -> Self {
        Self { runtime: Handle::current(), started: Instant::now() }
    }

    pub(crate) fn elapsed_ms(&self) -> u64 {
        // A thread outside the runtime would otherwise read the machine's clock.
        let _entered = self.runtime.enter();
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

pub(crate) fn wall_clock() -> LogTime {
    let elapsed = UNIX_EPOCH.elapsed().unwrap_or_default();
    LogTime(u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX))
}
