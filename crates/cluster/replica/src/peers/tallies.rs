//! Counters for each other node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use parking_lot::Mutex;
use telemetry::Histogram;

/// Counters for other nodes while they are members.
pub(crate) struct Tallies {
    pub(crate) of: Mutex<BTreeMap<u64, Arc<Tally>>>,
    pub(crate) snapshot_send: Histogram,
}

#[derive(Default)]
pub(crate) struct Tally {
    pub(crate) heartbeat_failures: AtomicU64,
    pub(crate) snapshots_sending: AtomicU64,
    /// Since when it has not acknowledged an entry that it should have, if this node leads.
    pub(crate) short_since: Mutex<Option<Instant>>,
}

impl Default for Tallies {
    fn default() -> Self {
        let snapshot_send = telemetry::SNAPSHOT_SEND_SECONDS.histogram(&[]);
        Self { of: Mutex::default(), snapshot_send }
    }
}

impl Tallies {
    pub(crate) fn of(&self, node: u64) -> Arc<Tally> {
        self.of.lock().entry(node).or_default().clone()
    }

    /// A heartbeat was not answered in time.
    pub(crate) fn heartbeat_failed(&self, node: u64) {
        self.of(node).heartbeat_failures.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a snapshot as being sent to a node until the returned value is dropped.
    pub(crate) fn sending(&self, node: u64) -> Sending {
        let tally = self.of(node);
        tally.snapshots_sending.fetch_add(1, Ordering::Relaxed);
        Sending { tally, began: Instant::now(), seconds: self.snapshot_send.clone() }
    }

    /// Whether a snapshot is being sent to any node.
    pub(crate) fn is_sending(&self) -> bool {
        let tallies = self.of.lock();
        tallies.values().any(|tally| tally.snapshots_sending.load(Ordering::Relaxed) > 0)
    }

    /// Drops the counters of nodes that are not members any more.
    pub(crate) fn keep(&self, is_member: impl Fn(u64) -> bool) {
        self.of.lock().retain(|node, _| is_member(*node));
    }
}

/// A snapshot that is being sent.
pub(crate) struct Sending {
    pub(crate) tally: Arc<Tally>,
    pub(crate) began: Instant,
    pub(crate) seconds: Histogram,
}

impl Sending {
    /// It is installed there.
    pub(crate) fn installed(&self) {
        self.seconds.record(self.began.elapsed().as_secs_f64());
    }
}

impl Drop for Sending {
    fn drop(&mut self) {
        self.tally.snapshots_sending.fetch_sub(1, Ordering::Relaxed);
    }
}
