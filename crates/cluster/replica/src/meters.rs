//! Metrics of consensus: batches, rounds, applied runs, and log positions.
//!
//! Frequent events are recorded through handles created at the start; current values are read at
//! each scrape.

use std::sync::Arc;
use std::time::Duration;

use ledger::query::ClusterMode;
use openraft::Instant as _;
use openraft::async_runtime::watch::WatchReceiver as _;
use telemetry::{Counter, Gauge, Histogram, number};

use crate::health::unfit::StateFault;
use crate::log_time::difference;
use crate::shared::Core;
use crate::snapshots::erasure;

/// Metrics of the only writer of the state.
pub(crate) struct ApplyMeters {
    seconds: Histogram,
    entries: Histogram,
}

impl Default for ApplyMeters {
    fn default() -> Self {
        Self {
            seconds: telemetry::APPLY_SECONDS.histogram(&[]),
            entries: telemetry::APPLY_ENTRIES.histogram(&[]),
        }
    }
}

impl ApplyMeters {
    /// A run of entries is applied.
    pub(crate) fn applied(&self, entries: usize, took: Duration) {
        self.seconds.record(took.as_secs_f64());
        self.entries.record(number(entries as u64));
    }
}

/// Metrics of the node's other tasks, and gauges that are set at each scrape.
pub(crate) struct ReplicaMeters {
    batch_commands: Histogram,
    batch_bytes: Histogram,
    read_seconds: Histogram,
    read_round: Histogram,
    leader_changes: Counter,
    queue_commands: Gauge,
    queue_bytes: Gauge,
    held_bytes: Gauge,
    last_log_index: Gauge,
    snapshot_index: Gauge,
    purged_index: Gauge,
    quorum_ack_age: Gauge,
    clock_offset: Gauge,
    clock_median_offset: Gauge,
    log_time_lag: Gauge,
    retention_pause: Gauge,
    is_voter: Gauge,
    transfers_done: Counter,
    transfers_failed: Counter,
    hash_mismatches: Counter,
    damages: Counter,
    scrub_rounds: Counter,
    scrubbed_leaves: Gauge,
    is_encrypted: Gauge,
    is_rewriting: Gauge,
    erasure_pending: Gauge,
    backup_age: Gauge,
    backup_maintenance_failing: Gauge,
    modes: [(ClusterMode, Gauge); ClusterMode::ALL.len()],
}

impl Default for ReplicaMeters {
    fn default() -> Self {
        Self {
            batch_commands: telemetry::BATCH_COMMANDS.histogram(&[]),
            batch_bytes: telemetry::BATCH_BYTES.histogram(&[]),
            read_seconds: telemetry::READ_INDEX_SECONDS.histogram(&[]),
            read_round: telemetry::READ_ROUND_READS.histogram(&[]),
            leader_changes: telemetry::LEADER_CHANGES.counter(&[]),
            queue_commands: telemetry::QUEUE_COMMANDS.gauge(&[]),
            queue_bytes: telemetry::QUEUE_BYTES.gauge(&[]),
            held_bytes: telemetry::REPLICATION_HELD_BYTES.gauge(&[]),
            last_log_index: telemetry::LAST_LOG_INDEX.gauge(&[]),
            snapshot_index: telemetry::SNAPSHOT_INDEX.gauge(&[]),
            purged_index: telemetry::PURGED_INDEX.gauge(&[]),
            quorum_ack_age: telemetry::QUORUM_ACK_AGE_SECONDS.gauge(&[]),
            clock_offset: telemetry::CLOCK_OFFSET_SECONDS.gauge(&[]),
            clock_median_offset: telemetry::CLOCK_MEDIAN_OFFSET_SECONDS.gauge(&[]),
            log_time_lag: telemetry::LOG_TIME_LAG_SECONDS.gauge(&[]),
            retention_pause: telemetry::RETENTION_PAUSE_SECONDS.gauge(&[]),
            is_voter: telemetry::IS_VOTER.gauge(&[]),
            transfers_done: telemetry::LEADER_TRANSFERS.counter(&["done"]),
            transfers_failed: telemetry::LEADER_TRANSFERS.counter(&["failed"]),
            hash_mismatches: telemetry::STATE_HASH_MISMATCHES.counter(&[]),
            damages: telemetry::STATE_DAMAGED.counter(&[]),
            scrub_rounds: telemetry::SCRUB_ROUNDS.counter(&[]),
            scrubbed_leaves: telemetry::SCRUBBED_LEAVES.gauge(&[]),
            is_encrypted: telemetry::STORAGE_ENCRYPTED.gauge(&[]),
            is_rewriting: telemetry::STORAGE_REWRITING.gauge(&[]),
            erasure_pending: telemetry::ERASURE_PENDING_SECONDS.gauge(&[]),
            backup_age: telemetry::BACKUP_AGE_SECONDS.gauge(&[]),
            backup_maintenance_failing: telemetry::BACKUP_MAINTENANCE_FAILING.gauge(&[]),
            modes: ClusterMode::ALL
                .map(|mode| (mode, telemetry::CLUSTER_MODE.gauge(&[mode.name()]))),
        }
    }
}

impl ReplicaMeters {
    /// A batch goes into the log as one entry.
    pub(crate) fn proposed(&self, commands: usize, bytes: usize) {
        self.batch_commands.record(number(commands as u64));
        self.batch_bytes.record(number(bytes as u64));
    }

    /// This node takes itself out of service.
    pub(crate) fn out_of_service(&self, unfit: StateFault) {
        let counter = match unfit {
            StateFault::Differs => &self.hash_mismatches,
            StateFault::Damaged => &self.damages,
        };
        counter.increment(1);
    }

    /// This many leaves of a round over the audit tree were read and verified.
    pub(crate) fn scrubbed(&self, leaves: u64, is_over: bool) {
        self.scrubbed_leaves.set(number(leaves));
        self.scrub_rounds.increment(u64::from(is_over));
    }

    /// A leadership transfer from this node succeeded or failed.
    pub(crate) fn transferred(&self, is_done: bool) {
        let counter = if is_done { &self.transfers_done } else { &self.transfers_failed };
        counter.increment(1);
    }

    /// One round to the majority has served this many reads.
    pub(crate) fn read_round(&self, reads: usize, took: Duration) {
        self.read_seconds.record(took.as_secs_f64());
        self.read_round.record(number(reads as u64));
    }

    /// Sets the gauges that are read at each scrape only.
    pub(crate) fn sample(&self, core: &Core) {
        self.queue_commands.set(number(core.queue.len() as u64));
        self.queue_bytes.set(number(core.queue.bytes() as u64));
        self.held_bytes.set(number(core.held.now() as u64));
        let quorum_acked = {
            let metrics = core.metrics.borrow_watched();
            self.last_log_index.set(number(metrics.last_log_index.unwrap_or(0)));
            // A leader that is the only voter asks nobody, so its last answer only looks old.
            let members = metrics.membership_config.membership();
            let votes_alone = members.voter_ids().count() == 1;
            self.is_voter.set(u8::from(members.voter_ids().any(|voter| voter == metrics.id)));
            metrics.last_quorum_acked.filter(|_| !votes_alone)
        };
        self.snapshot_index.set(number(core.applied_and_snapshot().1));
        self.purged_index.set(number(core.log.purged().unwrap_or(0)));
        let seconds = |ms: u64| Duration::from_millis(ms).as_secs_f64();
        let ack_age = quorum_acked.map(|at| at.elapsed().as_secs_f64());
        self.quorum_ack_age.set(ack_age.unwrap_or(f64::NAN));
        let now = core.config.time.read();
        let ahead = core.leader_time().map(|time| seconds(time.0) - seconds(now.wall_us / 1_000));
        self.clock_offset.set(ahead.unwrap_or(f64::NAN));
        let median_us = core.majority_wall_us(now).unwrap_or(now.wall_us);
        self.clock_median_offset.set(self::seconds(difference(median_us, now.wall_us)));
        self.log_time_lag.set(self::seconds(core.log_time_lag_us(now)));
        self.retention_pause.set(core.retention_pause().as_secs_f64());
        self.is_encrypted.set(u8::from(core.state.is_encrypted()));
        self.is_rewriting.set(u8::from(core.state.is_rewriting()));
        let pending = core.state.unerased().map(|unerased| erasure::age(core, unerased));
        // Zero says that nothing waits, but it is also the age of what has just begun to wait.
        let pending = pending.map(|age| age.max(Duration::from_millis(1)));
        self.erasure_pending.set(pending.unwrap_or_default().as_secs_f64());
        self.backup_age.set(core.backup_age().map_or(f64::NAN, |age| age.as_secs_f64()));
        self.backup_maintenance_failing.set(u8::from(core.is_backup_maintenance_failing()));
        let current = core.cluster_mode();
        for (mode, gauge) in &self.modes {
            gauge.set(u8::from(current == Some(*mode)));
        }
    }
}

/// Counts leader changes. The watch that it waits on changes with votes and leaders, not with every
/// entry.
pub(crate) async fn count_leaders(core: Arc<Core>) {
    let mut metrics = core.raft.server_metrics();
    let mut last = None;
    loop {
        let now = {
            let seen = metrics.borrow_watched();
            seen.current_leader.map(|leader| (leader, seen.vote.leader_id.term))
        };
        if now.is_some() && now != last {
            core.meters.leader_changes.increment(1);
            last = now;
        }
        if metrics.changed().await.is_err() {
            return;
        }
    }
}

/// Microseconds as seconds.
#[expect(clippy::cast_precision_loss, reason = "gauges are floating point")]
pub(crate) fn seconds(micros: i64) -> f64 {
    micros as f64 / 1e6
}
