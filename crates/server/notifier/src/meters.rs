//! Metrics of the notifier: attempts, their results, failed deliveries, and parts sent to sinks.

use std::time::Duration;

use ledger::forms::outward::Receiver;
use telemetry::{Counter, Gauge, Histogram, number};

/// All of the notifier's metrics.
pub(crate) struct NotifierMeters {
    channel: ReceiverMeters,
    webhook: ReceiverMeters,
    running: Gauge,
    secrets_unavailable: Counter,
}

/// Those of one kind of receiver.
struct ReceiverMeters {
    delivered: Counter,
    failed: Counter,
    given_up: Counter,
    seconds: Histogram,
}

impl ReceiverMeters {
    fn new(receiver: &'static str) -> Self {
        Self {
            delivered: telemetry::DELIVERY_ATTEMPTS.counter(&[receiver, "delivered"]),
            failed: telemetry::DELIVERY_ATTEMPTS.counter(&[receiver, "failed"]),
            given_up: telemetry::DELIVERIES_GIVEN_UP.counter(&[receiver]),
            seconds: telemetry::DELIVERY_SECONDS.histogram(&[receiver]),
        }
    }
}

impl Default for NotifierMeters {
    fn default() -> Self {
        Self {
            channel: ReceiverMeters::new("channel"),
            webhook: ReceiverMeters::new("webhook"),
            running: telemetry::DELIVERIES_RUNNING.gauge(&[]),
            secrets_unavailable: telemetry::SECRETS_UNAVAILABLE.counter(&["notifier"]),
        }
    }
}

impl NotifierMeters {
    /// An attempt ended, after so long.
    pub(crate) fn attempted(&self, to: &Receiver, is_last: bool, is_done: bool, took: Duration) {
        let meters = match to {
            Receiver::Channel(_) => &self.channel,
            Receiver::Webhook(_) => &self.webhook,
        };
        meters.seconds.record(took.as_secs_f64());
        if is_done {
            meters.delivered.increment(1);
            return;
        }
        meters.failed.increment(1);
        if is_last {
            meters.given_up.increment(1);
        }
    }

    /// So many are running now.
    pub(crate) fn running(&self, count: usize) {
        self.running.set(number(count as u64));
    }

    /// A secret of a channel was unavailable.
    pub(crate) fn secret_unavailable(&self) {
        self.secrets_unavailable.increment(1);
    }
}

/// The kinds of sinks, as their documents name them.
const SINKS: [&str; 4] = ["webhook", "syslog", "otlp", "file"];

/// Those of sending to sinks.
pub(crate) struct SinkMeters {
    /// Parts that sinks of each kind accepted, and failed ones.
    parts: [(Counter, Counter); SINKS.len()],
    secrets_unavailable: Counter,
}

impl Default for SinkMeters {
    fn default() -> Self {
        let parts = |kind, outcome| telemetry::SINK_PARTS.counter(&[kind, outcome]);
        Self {
            parts: SINKS.map(|kind| (parts(kind, "delivered"), parts(kind, "failed"))),
            secrets_unavailable: telemetry::SECRETS_UNAVAILABLE.counter(&["notifier"]),
        }
    }
}

impl SinkMeters {
    /// A part was sent to a sink of this kind.
    pub(crate) fn sent(&self, kind: &str, is_taken: bool) {
        let Some(at) = SINKS.iter().position(|known| *known == kind) else { return };
        let (delivered, failed) = &self.parts[at];
        let counter = if is_taken { delivered } else { failed };
        counter.increment(1);
    }

    /// A secret of a sink was unavailable.
    pub(crate) fn secret_unavailable(&self) {
        self.secrets_unavailable.increment(1);
    }
}
