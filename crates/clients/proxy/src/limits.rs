//! The limits of the proxy.

use std::time::Duration;

/// Bytes of a request's body. In base64, it still fits into a submit.
pub(crate) const BODY_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Bytes of all request bodies that are in memory at a time.
pub(crate) const BODIES_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Bytes of a request's line and headers.
pub(crate) const HEAD_BYTES_MAX: usize = 64 * 1024;
/// Bytes of the answer to a write.
pub(crate) const ANSWER_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Bytes of a streamed answer that are kept back because they may begin a secret.
pub(crate) const PENDING_BYTES_MAX: usize = 1024 * 1024;
/// Connections at a time. More wait in the accept queue.
pub(crate) const CONNECTIONS_MAX: usize = 4_096;
/// Writes that wait or run at a time.
pub(crate) const WRITES_MAX: u32 = 2_048;
/// Submits and reads that one client has in flight at the gate.
pub(crate) const GATE_REQUESTS_MAX: usize = 64;
/// Idle connections to one service.
pub(crate) const IDLE_CONNECTIONS_MAX: usize = 32;
/// Submits for one request, which submits again after each equal request that it waited for.
pub(crate) const SUBMITS_MAX: usize = 64;

/// How long a connection waits for a request's head or a TLS handshake, idle time included.
pub(crate) const HEAD_WAIT: Duration = Duration::from_secs(120);
/// How long a request's body may take to arrive.
pub(crate) const BODY_WAIT: Duration = Duration::from_secs(60);
/// The time-out for connecting to a host that is passed through.
pub(crate) const CONNECT_WAIT: Duration = Duration::from_secs(10);
/// How long a tunnel to such a host stays open.
pub(crate) const TUNNEL_LIFE: Duration = Duration::from_secs(24 * 60 * 60);
/// How long a connection to a service is reused for reads.
pub(crate) const CONNECTION_LIFE: Duration = Duration::from_secs(60);
/// How long a new connection may wait for its write. This is far below the idle time-outs of
/// servers, which would leave the write in doubt.
pub(crate) const UNUSED_LIFE: Duration = Duration::from_millis(250);
/// How long a request waits for its preview, or for an equal request that is running.
pub(crate) const RUNNING_WAIT: Duration = Duration::from_secs(10);
/// The pauses before the repeats of a write whose answer was lost.
pub(crate) const REPEAT_PAUSES: [Duration; 4] = [
    Duration::from_millis(500),
    Duration::from_secs(1),
    Duration::from_secs(2),
    Duration::from_secs(4),
];
/// Bytes of the idempotency key of a write that may be repeated.
pub(crate) const REPEATED_KEY_BYTES_MAX: usize = 512;
/// How long a submit waits for the earlier ones of its client.
pub(crate) const TURN_WAIT: Duration = Duration::from_secs(60);
/// How long an answer waits for the gate to record the outcome.
pub(crate) const REPORT_WAIT: Duration = Duration::from_secs(2);
/// How long running writes may take to finish at shutdown.
pub(crate) const DRAIN_WAIT: Duration = Duration::from_secs(20);
/// The longest time for which an equal request without a key is refused.
pub(crate) const REPEAT_WINDOW_MAX: Duration = Duration::from_secs(24 * 60 * 60);
/// The longest lifetime that a service can give its keys.
pub(crate) const KEY_LIFETIME_MAX: Duration = Duration::from_secs(90 * 24 * 60 * 60);
/// How long after its first write a run can be resumed.
pub(crate) const RESUME_DAYS: u64 = 7;
/// How long a request of a job can be held. Its intent expires before that.
pub(crate) const JOB_HOLD_WAIT: Duration = Duration::from_secs(31 * 24 * 60 * 60);
/// How long a write of a job waits for `qgate proxy run` to say that it has got no signal.
pub(crate) const CHECK_WAIT: Duration = Duration::from_secs(10);
/// How long `qgate proxy run` waits in one request for the next write of its job.
pub(crate) const CHECK_POLL: Duration = Duration::from_secs(20);
/// How long a start that resumes nothing waits for the gate. Its reads do not need the gate.
pub(crate) const JOIN_WAIT: Duration = Duration::from_secs(5);
/// Resources of a run that are examined for a write that can be undone.
pub(crate) const UNDO_CHECKS_MAX: usize = 16;
/// Intents of a run that is resumed or listed.
pub(crate) const RUN_INTENTS_MAX: usize = 100_000;
/// Intents that are read at a time when a run is resumed.
pub(crate) const JOURNAL_READS_MAX: usize = 16;
/// Resumed runs of one client that are remembered. The one that was idle longest makes room.
pub(crate) const RESUMED_RUNS_MAX: usize = 256;
/// Refusals of one client that are kept for `qgate proxy run`.
pub(crate) const NOTICES_MAX: usize = 1_024;
/// Names of dropped headers that are logged for one service.
pub(crate) const DROPPED_NAMES_MAX: usize = 256;
