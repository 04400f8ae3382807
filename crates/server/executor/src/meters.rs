//! Metrics of the executor: outcomes of calls, what runs, and what cannot run.
//!
//! Handles are created once; each executor of a process adds to the same numbers.

use std::time::Duration;

use telemetry::{Counter, Gauge, Histogram, number};
use types::LogIndex;

/// The kinds of destinations that the gate itself calls, as their documents name them.
const KINDS: [&str; 4] = ["http", "rest", "postgres", "smtp"];

/// Outcomes of calls to one kind of destination.
struct Calls {
    succeeded: Counter,
    failed: Counter,
    in_doubt: Counter,
    not_started: Counter,
    seconds: Histogram,
}

/// All of the executor's metrics.
pub(crate) struct ExecutorMeters {
    calls: [Calls; KINDS.len()],
    running: Gauge,
    epoch: Gauge,
    fence_rejections: Counter,
    without_secret: Gauge,
    secrets_unavailable: Counter,
    unreachable: Counter,
}

/// How a call ended, as it is counted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Counted {
    Succeeded,
    Failed,
    InDoubt,
    NotStarted,
}

impl Calls {
    fn of(kind: &'static str) -> Self {
        let ended = |outcome| telemetry::EXECUTIONS.counter(&[kind, outcome]);
        Self {
            succeeded: ended("succeeded"),
            failed: ended("failed"),
            in_doubt: ended("in_doubt"),
            not_started: ended("not_started"),
            seconds: telemetry::EXECUTION_SECONDS.histogram(&[kind]),
        }
    }
}

impl Default for ExecutorMeters {
    fn default() -> Self {
        Self {
            calls: KINDS.map(Calls::of),
            running: telemetry::EXECUTIONS_RUNNING.gauge(&[]),
            epoch: telemetry::EXECUTOR_EPOCH.gauge(&[]),
            fence_rejections: telemetry::FENCE_REJECTIONS.counter(&[]),
            without_secret: telemetry::EXECUTIONS_WITHOUT_SECRET.gauge(&[]),
            secrets_unavailable: telemetry::SECRETS_UNAVAILABLE.counter(&["executor"]),
            unreachable: telemetry::TARGETS_UNREACHABLE.counter(&[]),
        }
    }
}

impl ExecutorMeters {
    /// A call to a destination of this kind ended, after so long.
    pub(crate) fn ended(&self, kind: &str, how: Counted, took: Duration) {
        let Some(at) = KINDS.iter().position(|known| *known == kind) else { return };
        let calls = &self.calls[at];
        let counter = match how {
            Counted::Succeeded => &calls.succeeded,
            Counted::Failed => &calls.failed,
            Counted::InDoubt => &calls.in_doubt,
            Counted::NotStarted => &calls.not_started,
        };
        counter.increment(1);
        calls.seconds.record(took.as_secs_f64());
    }

    /// So many intents are claimed, called or reported now.
    pub(crate) fn running(&self, count: usize) {
        self.running.set(number(count as u64));
    }

    /// An executor's term began, or none runs here any more.
    pub(crate) fn leader_term(&self, epoch: Option<LogIndex>) {
        self.epoch.set(number(epoch.map_or(0, |epoch| epoch.0)));
        if epoch.is_none() {
            self.running.set(0.0);
            self.without_secret.set(0.0);
        }
    }

    /// A claim was refused, since another executor had started.
    pub(crate) fn fenced_off(&self) {
        self.fence_rejections.increment(1);
    }

    /// An attempt did not reach its target.
    pub(crate) fn target_unreachable(&self) {
        self.unreachable.increment(1);
    }

    /// A secret was unavailable.
    pub(crate) fn secret_unavailable(&self) {
        self.secrets_unavailable.increment(1);
    }

    /// So many intents wait for a secret.
    pub(crate) fn without_secret(&self, count: usize) {
        self.without_secret.set(number(count as u64));
    }
}
