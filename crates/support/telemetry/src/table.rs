//! The table of metrics. Each comment becomes the metric's help text and its description in
//! `docs/reference/metrics.md`, under the heading that is given in brackets.
//!
//! Invariant: every row is in [`ALL`], because both come from the same line.

use crate::{Kind, Metric, Unit};

/// Durations of requests and their steps, in seconds.
const SPANS: &[f64] = &[
    0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0,
    30.0, 60.0,
];
/// Durations of work on whole files, in seconds.
const LONG_SPANS: &[f64] =
    &[0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 60.0, 120.0, 300.0, 600.0];
/// Durations of human decisions, in seconds: from a second to a week.
const WAITS: &[f64] = &[
    1.0, 5.0, 15.0, 60.0, 300.0, 900.0, 3_600.0, 14_400.0, 43_200.0, 86_400.0, 259_200.0, 604_800.0,
];
/// Items per batch.
const SIZES: &[f64] =
    &[1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0, 128.0, 256.0, 512.0, 1_024.0, 4_096.0, 16_384.0];
/// Bytes per batch.
const BYTES: &[f64] = &[
    256.0,
    1_024.0,
    4_096.0,
    16_384.0,
    65_536.0,
    262_144.0,
    1_048_576.0,
    4_194_304.0,
    16_777_216.0,
];

macro_rules! table {
    ($([$heading:literal] $(
        $(#[doc = $meaning:literal])+
        $constant:ident: $kind:ident in $unit:ident $(by $buckets:ident)?,
        $name:literal [$($label:literal),*];
    )*)*) => {
        $($(
            $(#[doc = $meaning])+
            pub const $constant: Metric = Metric {
                name: $name,
                kind: Kind::$kind,
                unit: Unit::$unit,
                labels: &[$($label),*],
                buckets: table!(@buckets $($buckets)?),
                meaning: concat!($($meaning),+),
            };
        )*)*
        /// Every metric, in the order of the documentation.
        pub const ALL: &[Metric] = &[$($($constant,)*)*];
        /// The metrics under each heading of the documentation.
        #[cfg(test)]
        pub(crate) const SECTIONS: &[(&str, &[Metric])] = &[$(($heading, &[$($constant),*])),*];
    };
    (@buckets) => { &[] };
    (@buckets $buckets:ident) => { $buckets };
}

table! {
    ["HTTP"]
    /// Counts HTTP requests by route, method and status class. The status is `gone` if the client
    /// disconnected.
    HTTP_REQUESTS: Counter in Count, "gate_http_requests_total" ["route", "method", "status"];
    /// Measures the time from a request's headers to the response's headers, including the wait of
    /// a long poll. A batch is measured up to its last line.
    HTTP_REQUEST_SECONDS: Histogram in Seconds by SPANS,
        "gate_http_request_seconds" ["route", "method"];
    /// Reports the number of HTTP requests that are in progress.
    HTTP_REQUESTS_IN_FLIGHT: Gauge in Count, "gate_http_requests_in_flight" [];
    /// Counts the requests that were refused with status 429 or 503, because the node had no
    /// capacity or no leader.
    HTTP_REFUSED: Counter in Count, "gate_http_refused_total" ["status"];

    ["Commands and decisions"]
    /// Counts the commands that this node sent to the Raft log. Each internal retry, which the
    /// caller does not see, is counted with the outcome `again`.
    COMMANDS: Counter in Count, "gate_commands_total" ["command", "outcome"];
    /// Measures the time from when a command is queued until it is answered, whatever its outcome.
    COMMAND_SECONDS: Histogram in Seconds by SPANS, "gate_command_seconds" ["command"];
    /// Counts the policy decisions on intents that were submitted to this node. A retry that gets a
    /// stored answer is not counted.
    DECISIONS: Counter in Count, "gate_decisions_total" ["outcome"];
    /// Counts the commands that got no answer from the ledger, for example because there was no
    /// leader.
    COMMANDS_FAILED: Counter in Count, "gate_commands_failed_total" ["reason"];
    /// Counts the bytes of large commands, both before and after this node compressed them for the
    /// Raft log.
    PACKED_BYTES: Counter in Bytes, "gate_packed_bytes_total" ["form"];
    /// Counts the commands that the gate recognised as repeats by a deduplication window, an
    /// `idempotency_key` in the body, or an `Idempotency-Key` header. A repeated header gets the
    /// stored answer.
    DEDUP_HITS: Counter in Count, "gate_dedup_hits_total" ["kind"];
    /// Measures the time from the submission of an intent until reviewers approve or reject it.
    APPROVAL_WAIT_SECONDS: Histogram in Seconds by WAITS, "gate_approval_wait_seconds" ["outcome"];

    ["Ledger"]
    /// Reports the number of intents that are in each phase, across all namespaces.
    INTENTS: Gauge in Count, "gate_intents" ["phase"];
    /// Reports the number of open intents by the `kind` of their `waiting_for`, as of the leader's
    /// last sweep. The value is 0 on other nodes.
    INTENTS_WAITING: Gauge in Count, "gate_intents_waiting" ["kind"];
    /// Reports the number of entries in the audit log, which are the leaves of its Merkle tree.
    AUDIT_TREE_SIZE: Gauge in Count, "gate_audit_tree_size" [];
    /// Reports the age of the oldest audit entry that no signed checkpoint covers yet. The value is
    /// 0 if all entries are covered.
    CHECKPOINT_AGE_SECONDS: Gauge in Seconds, "gate_checkpoint_age_seconds" [];
    /// Reports the age of the oldest audit entry that is not yet in a checkpoint cosigned by
    /// witnesses. The value is NaN if no witnesses are configured.
    WITNESS_COSIGN_AGE_SECONDS: Gauge in Seconds, "gate_witness_cosign_age_seconds" [];
    /// Reports the number of configured witnesses whose signature is missing from the newest
    /// cosigned checkpoint.
    WITNESSES_MISSING: Gauge in Count, "gate_witnesses_missing" [];
    /// Reports the number of namespaces in the cluster.
    NAMESPACES: Gauge in Count, "gate_namespaces" [];
    /// Reports the cluster's active feature level.
    FEATURE_LEVEL: Gauge in Count, "gate_feature_level" [];
    /// Reports the number of destinations that a circuit breaker has paused because several calls
    /// in a row failed.
    DESTINATIONS_PAUSED: Gauge in Count, "gate_destinations_paused" [];
    /// Reports how late the gate is in processing its oldest deadline, such as the expiry of an
    /// intent. The value is 0 if no deadline is overdue.
    DUE_AGE_SECONDS: Gauge in Seconds, "gate_due_age_seconds" [];
    /// Reports the longest time that an intent now in the phase `in_doubt` has spent in that phase.
    /// Only the newest 1,000 such intents of each namespace are checked. The value is 0 if there
    /// are none.
    IN_DOUBT_AGE_SECONDS: Gauge in Seconds, "gate_in_doubt_age_seconds" [];

    ["Cluster"]
    /// The value is 1 if this node serves requests and keeps up with replication. It is 0 if the
    /// node is stopping, has failed or has fallen behind.
    HEALTHY: Gauge in Count, "gate_healthy" [];
    /// The value is 1 if this node is in contact with a leader.
    HAS_LEADER: Gauge in Count, "gate_has_leader" [];
    /// The value is 1 if this node is the leader and is in contact with a majority of the voters.
    IS_LEADER: Gauge in Count, "gate_is_leader" [];
    /// Counts the changes of leader that this node has seen, including the elections that it won.
    LEADER_CHANGES: Counter in Count, "gate_leader_changes_total" [];
    /// Counts the times that this node tried to hand over leadership because of a problem with its
    /// disk or its links, even if no other node took over.
    LEAD_GIVEN_AWAY: Counter in Count, "gate_lead_given_away_total" ["why"];
    /// Reports the number of other voters whose round-trip time is too long for the timeouts of
    /// this node's `profile` setting.
    VOTERS_TOO_FAR: Gauge in Count, "gate_voters_too_far" [];
    /// Reports this node's current Raft term.
    TERM: Gauge in Count, "gate_term" [];
    /// Reports the number of voting nodes in the cluster.
    VOTERS: Gauge in Count, "gate_voters" [];
    /// Reports the number of learners, which are nodes that replicate the log but do not vote.
    LEARNERS: Gauge in Count, "gate_learners" [];
    /// Reports the index of the last entry in this node's Raft log.
    LAST_LOG_INDEX: Gauge in Count, "gate_last_log_index" [];
    /// Reports the index of the last log entry that this node knows to be committed.
    COMMITTED_INDEX: Gauge in Count, "gate_committed_index" [];
    /// Reports the index of the last log entry that this node has applied to its ledger.
    APPLIED_INDEX: Gauge in Count, "gate_applied_index" [];
    /// Reports the number of committed log entries that this node has not yet applied.
    APPLY_LAG: Gauge in Count, "gate_apply_lag" [];
    /// Reports the index of the last log entry that the newest snapshot includes.
    SNAPSHOT_INDEX: Gauge in Count, "gate_snapshot_index" [];
    /// Reports the index up to which this node has deleted old entries from its Raft log.
    PURGED_INDEX: Gauge in Count, "gate_purged_index" [];
    /// Reports the time since a majority of the voters last answered the leader. The value is NaN
    /// if this node is not the leader, or is the only voter.
    QUORUM_ACK_AGE_SECONDS: Gauge in Seconds, "gate_quorum_ack_age_seconds" [];
    /// Reports how far the clock with which the leader timestamps log entries is ahead of its
    /// system clock. The value is NaN if this node is not the leader.
    CLOCK_OFFSET_SECONDS: Gauge in Seconds, "gate_clock_offset_seconds" [];
    /// Reports how far the median of all voters' clocks is ahead of this node's system clock. If
    /// voters are missing, the possible median that is nearest to log time counts.
    CLOCK_MEDIAN_OFFSET_SECONDS: Gauge in Seconds, "gate_clock_median_offset_seconds" [];
    /// Reports how far log time is behind the median of the voters' clocks. The value is negative
    /// if log time is ahead, and 0 if no majority answers.
    LOG_TIME_LAG_SECONDS: Gauge in Seconds, "gate_log_time_lag_seconds" [];
    /// Reports for how much longer retention erases nothing because log time has jumped by days.
    RETENTION_PAUSE_SECONDS: Gauge in Seconds, "gate_retention_pause_seconds" [];
    /// The value is 1 if this node is a voter, and 0 if it is a learner.
    IS_VOTER: Gauge in Count, "gate_is_voter" [];
    /// Counts this node's attempts to transfer its leadership to another node.
    LEADER_TRANSFERS: Counter in Count, "gate_leader_transfers_total" ["outcome"];
    /// Reports the time until each of this node's certificates expires. For `authority`, it reports
    /// the trusted CA that expires last. The value is negative after the expiry.
    CERTIFICATE_EXPIRY_SECONDS: Gauge in Seconds,
        "gate_certificate_expiry_seconds" ["certificate"];
    /// Counts the times that this node found its state to differ from the majority's, or restarted
    /// after such a finding. In both cases, the node stops serving requests.
    STATE_HASH_MISMATCHES: Counter in Count, "gate_state_hash_mismatch_total" [];
    /// Counts the times that this node found its files damaged or lost, or restarted after such a
    /// finding. In both cases, the node stops serving requests.
    STATE_DAMAGED: Counter in Count, "gate_state_damaged_total" [];

    ["Other nodes"]
    /// Reports the number of entries in the leader's log that the peer has not yet acknowledged.
    /// Only the leader has this metric.
    PEER_REPLICATION_LAG: Gauge in Count, "gate_peer_replication_lag" ["peer"];
    /// The value is 1 if the peer is a voter, and 0 if it is a learner.
    PEER_IS_VOTER: Gauge in Count, "gate_peer_is_voter" ["peer"];
    /// The value is 1 if the peer has answered within the last five seconds, serves requests and
    /// has not fallen behind.
    PEER_IS_HEALTHY: Gauge in Count, "gate_peer_is_healthy" ["peer"];
    /// The value is 1 if the peer is reachable, but has been missing log entries or has had no
    /// leader for at least ten seconds.
    PEER_IS_BEHIND: Gauge in Count, "gate_peer_is_behind" ["peer"];
    /// The value is 1 if this node reaches the peer only through a third node, because the direct
    /// link is broken.
    PEER_IS_RELAYED: Gauge in Count, "gate_peer_is_relayed" ["peer"];
    /// Reports the time since the peer last answered this node, which probes it twice a second. If
    /// the peer has never answered, the time is measured from the first probe.
    PEER_CONTACT_AGE_SECONDS: Gauge in Seconds, "gate_peer_contact_age_seconds" ["peer"];
    /// Reports the round-trip time of the last probe that the peer answered. The metric is absent
    /// after five seconds without an answer.
    PEER_ROUND_TRIP_SECONDS: Gauge in Seconds, "gate_peer_round_trip_seconds" ["peer"];
    /// Reports how far the peer's system clock is ahead of this node's. The metric is absent after
    /// five seconds without an answer.
    PEER_CLOCK_OFFSET_SECONDS: Gauge in Seconds, "gate_peer_clock_offset_seconds" ["peer"];
    /// Counts the heartbeats that the peer did not answer in time while this node was the leader.
    PEER_HEARTBEAT_FAILURES: Counter in Count, "gate_peer_heartbeat_failures_total" ["peer"];
    /// The value is 1 while this node is sending a snapshot to the peer.
    PEER_SNAPSHOT_SENDING: Gauge in Count, "gate_peer_snapshot_sending" ["peer"];

    ["Write path"]
    /// Reports the number of commands that are waiting to be written to the Raft log.
    QUEUE_COMMANDS: Gauge in Count, "gate_queue_commands" [];
    /// Reports the total size of the commands that are waiting to be written to the Raft log.
    QUEUE_BYTES: Gauge in Bytes, "gate_queue_bytes" [];
    /// Measures how many commands are batched into each proposed log entry.
    BATCH_COMMANDS: Histogram in Count by SIZES, "gate_batch_commands" [];
    /// Measures the size of each proposed log entry.
    BATCH_BYTES: Histogram in Bytes by BYTES, "gate_batch_bytes" [];
    /// Measures the duration of each Raft ReadIndex round, in which a majority confirms the leader
    /// so that reads are linearizable.
    READ_INDEX_SECONDS: Histogram in Seconds by SPANS, "gate_read_index_seconds" [];
    /// Measures how many reads each Raft ReadIndex round serves.
    READ_ROUND_READS: Histogram in Count by SIZES, "gate_read_round_reads" [];
    /// Reports the total size of the log entries that were sent to other nodes and are not yet
    /// acknowledged.
    REPLICATION_HELD_BYTES: Gauge in Bytes, "gate_replication_held_bytes" [];
    /// Measures the time to apply one batch of log entries, which includes evaluating the entries
    /// and writing their changes.
    APPLY_SECONDS: Histogram in Seconds by SPANS, "gate_apply_seconds" [];
    /// Measures how many log entries are applied in each write to the state database.
    APPLY_ENTRIES: Histogram in Count by SIZES, "gate_apply_entries" [];

    ["Disk"]
    /// Measures the duration of each sync of the Raft log to disk. The histogram's count is the
    /// number of syncs.
    WAL_FSYNC_SECONDS: Histogram in Seconds by SPANS, "gate_wal_fsync_seconds" [];
    /// Measures how many log entries each sync makes durable. A sync that only records a Raft vote,
    /// or that truncates or purges the log, has 0 entries.
    WAL_BATCH_ENTRIES: Histogram in Count by SIZES, "gate_wal_batch_entries" [];
    /// Measures the size of the log entries that each sync makes durable, including their framing.
    WAL_BATCH_BYTES: Histogram in Bytes by BYTES, "gate_wal_batch_bytes" [];
    /// Reports how long the current sync of the Raft log has been running. The value is 0 if no
    /// sync is running.
    WAL_STALL_SECONDS: Gauge in Seconds, "gate_wal_stall_seconds" [];
    /// Reports the typical duration of a sync of the Raft log. The node averages the syncs of each
    /// half second, and takes the median of these averages over ten seconds. The value is NaN while
    /// there is nothing to sync.
    WAL_FSYNC_USUAL_SECONDS: Gauge in Seconds, "gate_wal_fsync_usual_seconds" [];
    /// Counts the entries that were appended to the Raft log.
    WAL_ENTRIES: Counter in Count, "gate_wal_entries_total" [];
    /// Counts the bytes of the entries that were appended to the Raft log, including their framing.
    WAL_BYTES: Counter in Bytes, "gate_wal_bytes_total" [];
    /// Counts the writes of the high-water mark, which records how far the log is synced so that a
    /// restart can detect lost entries. Each write is also a disk sync.
    WAL_MARKS: Counter in Count, "gate_wal_marks_total" [];
    /// The value is 1 if the Raft log refuses all writes because an earlier write failed.
    POISONED: Gauge in Count, "gate_poisoned" [];
    /// Counts the reads of stored data that found a wrong checksum.
    CHECKSUM_FAILURES: Counter in Count, "gate_checksum_failures_total" [];
    /// Counts the completed background checks (scrubs) that found the stored audit log to match its
    /// signed checkpoint.
    SCRUB_ROUNDS: Counter in Count, "gate_scrub_rounds_total" [];
    /// Reports the number of audit entries that the current or most recent background check (scrub)
    /// has read.
    SCRUBBED_LEAVES: Gauge in Count, "gate_scrubbed_leaves" [];
    /// Reports the free space on the file system that contains the data directory.
    DISK_FREE_BYTES: Gauge in Bytes, "gate_disk_free_bytes" [];
    /// Reports the disk reserve. If the free space falls below this value, the node accepts no new
    /// work.
    DISK_RESERVE_BYTES: Gauge in Bytes, "gate_disk_reserve_bytes" [];
    /// Reports the amount of free space below which the node stops.
    DISK_STOP_BYTES: Gauge in Bytes, "gate_disk_stop_bytes" [];
    /// Reports the size of the file system that contains the data directory.
    DISK_SIZE_BYTES: Gauge in Bytes, "gate_disk_size_bytes" [];
    /// Reports the size of the data directory, excluding the placeholder file `ballast`. The value
    /// is updated every five seconds.
    DISK_USED_BYTES: Gauge in Bytes, "gate_disk_used_bytes" [];
    /// Reports the disk quota. If the data directory grows beyond this size, the node accepts no
    /// new work. The value is NaN if no quota is configured.
    DISK_QUOTA_BYTES: Gauge in Bytes, "gate_disk_quota_bytes" [];
    /// Reports the space that you can free by deleting the placeholder file `ballast`. The value is
    /// 0 if the file does not exist.
    DISK_BALLAST_BYTES: Gauge in Bytes, "gate_disk_ballast_bytes" [];
    /// The value is 1 while this node has reached its disk reserve or its disk quota.
    DISK_FULL: Gauge in Count, "gate_disk_full" [];
    /// The value is 1 while this node's log syncs are slow, and also much slower than those of
    /// another node.
    DISK_SLOW: Gauge in Count, "gate_disk_slow" [];
    /// The value is 1 while a sync of this node's Raft log hangs. During that time, the node
    /// neither votes nor acts as the leader.
    DISK_STUCK: Gauge in Count, "gate_disk_stuck" [];
    /// Measures the time to write the changes from one batch of log entries to the state database.
    /// This time is included in `gate_apply_seconds`.
    STATE_WRITE_SECONDS: Histogram in Seconds by SPANS, "gate_state_write_seconds" [];
    /// Measures the duration of each flush of the state database to disk.
    STATE_FLUSH_SECONDS: Histogram in Seconds by LONG_SPANS, "gate_state_flush_seconds" [];
    /// Measures the time to build a snapshot. The histogram's count is the number of snapshots that
    /// were built.
    SNAPSHOT_BUILD_SECONDS: Histogram in Seconds by LONG_SPANS, "gate_snapshot_build_seconds" [];
    /// Measures the time to install a snapshot that was received from another node.
    SNAPSHOT_INSTALL_SECONDS: Histogram in Seconds by LONG_SPANS,
        "gate_snapshot_install_seconds" [];
    /// Measures the time to send a snapshot to another node, including its installation on that
    /// node.
    SNAPSHOT_SEND_SECONDS: Histogram in Seconds by LONG_SPANS, "gate_snapshot_send_seconds" [];
    /// Reports the total size of the newest snapshot's files. The value is 0 until the first
    /// snapshot exists.
    SNAPSHOT_BYTES: Gauge in Bytes, "gate_snapshot_bytes" [];
    /// Is 1 if the node encrypts the data that it stores.
    STORAGE_ENCRYPTED: Gauge in Count, "gate_storage_encrypted" [];
    /// Is 1 while the node encrypts its older data with a new key. It returns to 0 once no file
    /// contains unencrypted data or an older key.
    STORAGE_REWRITING: Gauge in Count, "gate_storage_rewriting" [];
    /// Reports how long redacted data or an old key has been waiting to be erased from the node's
    /// files. The value is 0 if nothing is waiting.
    ERASURE_PENDING_SECONDS: Gauge in Seconds, "gate_erasure_pending_seconds" [];
    /// Reports how many seconds of history a restore from the continuous backup would lose. It is
    /// the node's uptime until the node knows of a complete backup, and NaN if backup is off.
    BACKUP_AGE_SECONDS: Gauge in Seconds, "gate_backup_age_seconds" [];
    /// Is 1 on the leader if its last attempt to take a base backup or to expire old ones failed.
    BACKUP_MAINTENANCE_FAILING: Gauge in Count, "gate_backup_maintenance_failing" [];
    /// Is 1 for the cluster's `mode`, and 0 for the others: `production`, `standby` (a restored
    /// copy that has not taken over), `rehearsal` or `replaced`.
    CLUSTER_MODE: Gauge in Count, "gate_cluster_mode" ["mode"];
    /// Is 1 if the node cannot read the archive, or if it leads and cannot maintain it.
    ARCHIVE_FAILING: Gauge in Count, "gate_archive_failing" [];
    /// Reports how many intents have moved to the archive.
    ARCHIVED_INTENTS: Gauge in Count, "gate_archived_intents" [];
    /// Counts the archive's operations: `seal`, `move`, `rewrite`, `recall`, `export`, `delete` and
    /// `fetch`. `recall` counts only the recalls for retention, not those for requests.
    ARCHIVE_OPERATIONS: Counter in Count, "gate_archive_operations_total" ["operation"];
    /// Reports RocksDB's estimate of the number of keys in the database.
    ROCKSDB_KEYS: Gauge in Count, "gate_rocksdb_keys" ["database"];
    /// Reports the total size of RocksDB's data files (SST files).
    ROCKSDB_SST_BYTES: Gauge in Bytes, "gate_rocksdb_sst_bytes" ["database"];
    /// Reports the size of RocksDB's write buffers (memtables), including those that are waiting to
    /// be flushed.
    ROCKSDB_MEMTABLE_BYTES: Gauge in Bytes, "gate_rocksdb_memtable_bytes" ["database"];
    /// Reports the number of RocksDB write buffers (memtables) that are waiting to be flushed.
    ROCKSDB_IMMUTABLE_MEMTABLES: Gauge in Count, "gate_rocksdb_immutable_memtables" ["database"];
    /// Reports the size of the data in RocksDB's block cache.
    ROCKSDB_BLOCK_CACHE_BYTES: Gauge in Bytes, "gate_rocksdb_block_cache_bytes" ["database"];
    /// Reports the memory that RocksDB uses for the indexes and filters of its SST files. This
    /// memory grows with the amount of stored data.
    ROCKSDB_TABLE_READERS_BYTES: Gauge in Bytes, "gate_rocksdb_table_readers_bytes" ["database"];
    /// Reports RocksDB's estimate of how much data its compaction still has to rewrite.
    ROCKSDB_PENDING_COMPACTION_BYTES: Gauge in Bytes,
        "gate_rocksdb_pending_compaction_bytes" ["database"];

    ["Outbound work"]
    /// Counts the calls to targets that the executor has completed, by kind of destination and by
    /// outcome.
    EXECUTIONS: Counter in Count, "gate_executions_total" ["kind", "outcome"];
    /// Measures the time from when the executor claims an intent until the call to the target ends,
    /// including connection attempts.
    EXECUTION_SECONDS: Histogram in Seconds by SPANS, "gate_execution_seconds" ["kind"];
    /// Reports the number of intents that the executor is working on.
    EXECUTIONS_RUNNING: Gauge in Count, "gate_executions_running" [];
    /// Reports the number of intents that the executor has not started because this node cannot
    /// read a secret that their destination needs.
    EXECUTIONS_WITHOUT_SECRET: Gauge in Count, "gate_executions_without_secret" [];
    /// Reports the index of the Raft log at which this node's executor took over. The value is 0
    /// while the executor is not running.
    EXECUTOR_EPOCH: Gauge in Count, "gate_executor_epoch" [];
    /// Counts the times that this node's executor could not claim an intent because another
    /// executor had taken over.
    FENCE_REJECTIONS: Counter in Count, "gate_fence_rejections_total" [];
    /// Counts the attempts in which this node could not reach the target of an `http`, `rest` or
    /// `smtp` destination.
    TARGETS_UNREACHABLE: Counter in Count, "gate_targets_unreachable_total" [];
    /// Counts the reads from destinations that this node made for policy look-ups.
    LOOKUP_READS: Counter in Count, "gate_lookup_reads_total" ["destination", "result"];
    /// Measures the duration of each read for a policy look-up, including the wait for a
    /// connection.
    LOOKUP_READ_SECONDS: Histogram in Seconds by SPANS, "gate_lookup_read_seconds" ["destination"];
    /// Reports the number of intents whose failed look-ups this node retries as the leader.
    LOOKUP_RETRY_INTENTS: Gauge in Count, "gate_lookup_retry_intents" [];
    /// Counts the attempts to deliver a notification.
    DELIVERY_ATTEMPTS: Counter in Count, "gate_delivery_attempts_total" ["receiver", "outcome"];
    /// Counts the notifications that were refused for good or have failed five times. Requests for
    /// a decision are still retried after that.
    DELIVERIES_GIVEN_UP: Counter in Count, "gate_deliveries_given_up_total" ["receiver"];
    /// Measures the duration of each attempt to deliver a notification.
    DELIVERY_SECONDS: Histogram in Seconds by SPANS, "gate_delivery_seconds" ["receiver"];
    /// Reports the number of notifications that are being delivered.
    DELIVERIES_RUNNING: Gauge in Count, "gate_deliveries_running" [];
    /// Counts the requests that asked a witness to cosign a checkpoint of the audit log.
    WITNESS_REQUESTS: Counter in Count, "gate_witness_requests_total" ["outcome"];
    /// Counts the failed attempts to read a secret, by the component that needed it. Every failed
    /// attempt is retried.
    SECRETS_UNAVAILABLE: Counter in Count, "gate_secrets_unavailable_total" ["by"];
    /// Counts the batches of audit entries that were sent to sinks, by kind of sink and by outcome.
    SINK_PARTS: Counter in Count, "gate_sink_parts_total" ["kind", "outcome"];
    /// Reports the number of audit entries that are not yet delivered to the sink. Only the 100
    /// sinks that are furthest behind are reported.
    SINK_LAG_LEAVES: Gauge in Count, "gate_sink_lag_leaves" ["sink"];
    /// Reports the age of the oldest audit entry that is not yet delivered to the sink. The value
    /// is 0 if the sink is up to date.
    SINK_LAG_SECONDS: Gauge in Seconds, "gate_sink_lag_seconds" ["sink"];

    ["Process"]
    /// The value is always 1, and the label gives the version of this build.
    BUILD_INFO: Gauge in Count, "gate_build_info" ["version"];
    /// Counts the lines of the diagnostic log that were dropped because they could not be written.
    LOG_LINES_DROPPED: Counter in Count, "gate_log_lines_dropped_total" [];
    /// Counts the CPU time that the process has used, in whole seconds.
    PROCESS_CPU_SECONDS: Counter in Seconds, "gate_process_cpu_seconds_total" [];
    /// Reports when the process started, in seconds since the Unix epoch.
    PROCESS_START_TIME_SECONDS: Gauge in Seconds, "gate_process_start_time_seconds" [];
    /// Reports the resident memory of the process.
    PROCESS_RESIDENT_MEMORY_BYTES: Gauge in Bytes, "gate_process_resident_memory_bytes" [];
    /// Reports the virtual memory of the process.
    PROCESS_VIRTUAL_MEMORY_BYTES: Gauge in Bytes, "gate_process_virtual_memory_bytes" [];
    /// Reports the number of file descriptors that the process has open.
    PROCESS_OPEN_FDS: Gauge in Count, "gate_process_open_fds" [];
    /// Reports how many file descriptors the process may have open. The value is 0 if there is no
    /// limit.
    PROCESS_MAX_FDS: Gauge in Count, "gate_process_max_fds" [];
    /// Reports the number of threads in the process.
    PROCESS_THREADS: Gauge in Count, "gate_process_threads" [];
}
