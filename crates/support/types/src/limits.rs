//! The limits that users can reach or that several crates share. A test compares them with
//! docs/reference/limits.md. Other limits are next to the code that enforces them.

mod access;
mod backtests;
mod descriptions;
mod oauth;
mod rules;
mod states;
mod statistics;

pub use access::*;
pub use backtests::*;
pub use descriptions::*;
pub use oauth::*;
pub use rules::*;
pub use states::*;
pub use statistics::*;

/// Bytes of an HTTP body, and of a gRPC message.
pub const BODY_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Lines of a batch of intents, `POST /v1/intents/batch`.
pub const INTENT_BATCH_LINES_MAX: usize = 1_000;
/// Bytes of a batch of intents.
pub const INTENT_BATCH_BYTES_MAX: usize = 8 * 1024 * 1024;
/// Lines of a batch of intents that are read and judged at a time, up to `INLINE_BYTES_MAX`; one
/// longer line goes alone.
pub const INTENT_PIECE_LINES_MAX: usize = 64;
/// Bytes of a body above which it is parsed, judged and serialised off the threads that serve
/// requests, so that it does not block small ones.
pub const INLINE_BYTES_MAX: usize = 64 * 1024;
/// The largest limit of a quota: what JSON numbers hold exactly.
pub const QUOTA_MAX: u64 = (1 << 53) - 1;
/// Quotas that operators set in one namespace.
pub const QUOTAS_MAX: usize = 10_000;
/// Bytes of small bodies, up to `INLINE_BYTES_MAX` each, that one node holds at a time; more get
/// 503.
pub const SMALL_BODIES_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Bytes of larger bodies that one node holds at a time; more get 503.
pub const LARGE_BODIES_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Bytes of one string field of a request (payload aside).
pub const STRING_BYTES_MAX: usize = 4 * 1024;
/// Bytes of an intent's metadata as JSON.
pub const METADATA_BYTES_MAX: usize = 64 * 1024;
/// Nesting of a JSON body. The request around a payload counts as one level.
pub const JSON_DEPTH_MAX: usize = 64;
/// Values in a JSON body or payload: objects, lists, and their items.
pub const JSON_VALUES_MAX: usize = 1_000_000;
/// Bytes of a key in a JSON body or payload.
pub const JSON_KEY_BYTES_MAX: usize = 4 * 1024;
/// Records in one payload.
pub const RECORDS_MAX: u64 = 100_000;
/// Entries of a list field such as `sensitivity_tags`.
pub const LIST_ITEMS_MAX: usize = 256;
/// Bytes of one policy document.
pub const POLICY_BYTES_MAX: usize = 8 * 1024 * 1024;
/// YAML nodes of one policy document, apart from the entries of its named lists.
pub const POLICY_NODES_MAX: usize = 10_000;
/// Environments of one list of rules.
pub const ENVIRONMENTS_MAX: usize = 64;
/// Regular expressions of one policy document.
pub const POLICY_PATTERNS_MAX: usize = 256;
/// Regular expressions of a policy set; each may take up to `PATTERN_BYTES_MAX` in memory.
pub const POLICY_SET_PATTERNS_MAX: usize = 512;
/// Bytes of the compiled form of one policy document: every environment is a whole list of rules.
pub const POLICY_COMPILED_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Bytes of the compiled form of a policy set.
pub const POLICY_SET_COMPILED_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Problems that are reported for one set of policies, destinations or channels; warnings too.
pub const POLICY_PROBLEMS_MAX: usize = 100;
/// Documents in one policy set.
pub const POLICY_DOCUMENTS_MAX: usize = 256;
/// Rows of one page of a list.
pub const PAGE_ROWS_MAX: u64 = 1_000;
/// Rows of a page when the caller names no limit.
pub const PAGE_ROWS_DEFAULT: u64 = 50;
/// Rows that one page of a list reads; a page that stops there may be short, and has a cursor.
pub const PAGE_LOOKS_MAX: usize = 4_000;
/// Bytes of audit leaves of one page, and of one receipt; a page that stops there says where to
/// continue.
pub const PAGE_BYTES_MAX: usize = 8 * 1024 * 1024;
/// How long an intent may wait, in milliseconds: 30 days.
pub const EXPIRES_IN_MS_MAX: u64 = 30 * 24 * 60 * 60 * 1_000;
/// Default time for which an intent waits: three days, which span a weekend.
pub const EXPIRES_IN_MS_DEFAULT: u64 = 3 * 24 * 60 * 60 * 1_000;
/// The longest long poll, in milliseconds.
pub const WAIT_MS_MAX: u64 = 60_000;
/// Requests in flight per API key.
pub const IN_FLIGHT_PER_KEY_MAX: usize = 4_096;
/// Commands waiting for the log on one node; more get 503.
pub const QUEUE_COMMANDS_MAX: usize = 8_192;
/// Bytes of commands waiting for the log on one node.
pub const QUEUE_BYTES_MAX: usize = 256 * 1024 * 1024;
/// Commands in one log entry.
pub const BATCH_COMMANDS_MAX: usize = 1_024;
/// Bytes of commands in one log entry; one larger command travels alone.
pub const BATCH_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Bytes of a command from which on it is packed, where that saves an eighth of them.
pub const PACK_BYTES_MIN: usize = 4 * 1024;
/// Bytes of a packed command when it is unpacked; a larger one is not packed.
pub const COMMAND_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Hits shown per reason.
pub const HITS_MAX: usize = 100;
/// Characters of a hit's excerpt.
pub const HIT_EXCERPT_CHARS_MAX: usize = 120;
/// Bytes of the path of a hit or a record; a longer one is cut in its middle.
pub const PATH_BYTES_MAX: usize = 256;
/// Records of one intent that may have a key of a dedup window each (`per_record`).
pub const WINDOWS_PER_INTENT_MAX: usize = 100_000;
/// The longest dedup window, and the longest lifetime of a key, in milliseconds: 90 days.
pub const WINDOW_MS_MAX: u64 = 90 * 24 * 60 * 60 * 1_000;
/// How long a reply is kept under its request id, in milliseconds of log time.
pub const REPLY_KEPT_MS: u64 = 10 * 60 * 1_000;
/// How long an `Idempotency-Key` header is remembered, in milliseconds: 24 hours.
pub const REQUEST_KEY_KEPT_MS: u64 = 24 * 60 * 60 * 1_000;
/// How often people may revise the payload of one intent.
pub const REVISIONS_MAX: u32 = 32;
/// Previews of one intent that are kept besides its newest one.
pub const EARLIER_PREVIEWS_MAX: usize = 32;

/// Twins that the refusal of a submit names.
pub const TWINS_LISTED_MAX: usize = 16;

/// Older open intents that one submit adds to the index of twins.
pub const TWINS_INDEXED_MAX: usize = 64;
/// How long a body's `idempotency_key` binds, in milliseconds: 30 days.
pub const IDEMPOTENCY_KEY_KEPT_MS: u64 = 30 * 24 * 60 * 60 * 1_000;
/// Live rows of remembered `Idempotency-Key` headers; more get 429.
pub const REQUEST_KEYS_MAX: u64 = 100_000_000;
/// Due items that one tick looks up; it finishes a row of the schedule that it has begun.
pub const TICK_ROWS_MAX: usize = 1_000;
/// Rows that one tick touches, dedup windows included, before it leaves the rest to the next; what
/// belongs to one intent is never divided.
pub const TICK_WORK_MAX: usize = 10_000;
/// How long after a tick new deadlines wait for the next one, in milliseconds.
pub const TICK_PAUSE_MS: u64 = 250;
/// Audit leaves of one intent whose texts are erased in one batch, and kept replies about it; the
/// rest follows immediately.
pub const REDACTION_ROWS_MAX: usize = 1_000;
/// The most days after its end that policy may keep an intent's payload for.
pub const RETAIN_PAYLOAD_DAYS_MAX: u32 = 36_500;
/// Legal holds of one namespace at a time.
pub const LEGAL_HOLDS_MAX: usize = 1_000;
/// How much longer than policy says a payload may stay, in milliseconds, unless very many are to be
/// erased at once: ten minutes.
pub const PRUNING_MS: u64 = 10 * 60 * 1_000;
/// Ended intents that one pruning pass handles; the next ones follow immediately.
pub const PRUNED_AT_ONCE_MAX: usize = 200;
/// Audit leaves of each such intent whose texts are erased with its payload; the rest follows
/// immediately.
pub const PRUNED_STEPS_MAX: usize = 20;
/// Chunks of previews after which a pruning pass leaves the remaining intents to the next one.
pub const PRUNED_CHUNKS_MAX: u32 = 64;
/// How long nothing is pruned after a cluster was restored, in milliseconds: 7 days.
pub const PRUNING_REST_MS: u64 = 7 * 24 * 60 * 60 * 1_000;
/// Namespaces of one cluster.
pub const NAMESPACES_MAX: u32 = 10_000;
/// Lifetime of a temporary namespace, in milliseconds: a day.
pub const NAMESPACE_LIFETIME_MS_MAX: u64 = 24 * 60 * 60 * 1_000;
/// Rows of a removed namespace that are deleted at a time.
pub const REMOVAL_ROWS_MAX: usize = 1_000;
/// Approvers that one intent may need.
pub const APPROVALS_MAX: u32 = 32;
/// Submits of one agent that a rate limit may count; a larger limit is refused when it is loaded.
pub const RATE_LIMIT_MAX: u64 = 1_000_000;
/// Bytes of one compiled regular expression of a policy.
pub const PATTERN_BYTES_MAX: usize = 1024 * 1024;
/// Nesting of a policy document.
pub const POLICY_DEPTH_MAX: usize = 32;
/// Characters of a policy id.
pub const POLICY_ID_CHARS_MAX: usize = 128;
/// Bytes of entries that one read of the log gives, to a follower or to apply.
pub const REPLICATION_BYTES_MAX: usize = 2 * 1024 * 1024;
/// Entries applied in one write of the state.
pub const APPLY_ENTRIES_MAX: usize = 1_024;
/// Bytes of entries applied in one write of the state; one larger entry goes alone.
pub const APPLY_BYTES_MAX: usize = 1024 * 1024;
/// Callers whose key, role and status one node keeps a copy of.
pub const CALLERS_KEPT_MAX: usize = 4_096;
/// Linearizable reads waiting for one round to the majority; more get 503.
pub const READS_WAITING_MAX: usize = 65_536;
/// How long a read waits to become fresh, in milliseconds.
pub const READ_WAIT_MS_MAX: u64 = 10_000;
/// How often a stream reports up to where it is complete, in milliseconds.
pub const STREAM_SIGN_MS: u64 = 5_000;
/// How long a batch of commands waits for its reply before its outcome is unknown, in milliseconds.
pub const PROPOSE_WAIT_MS_MAX: u64 = 30_000;
/// How long a command or a read waits for a leader before it gets 503, in milliseconds.
pub const LEADER_WAIT_MS_MAX: u64 = 5_000;
/// Batches of commands that a node may have in flight to the leader.
pub const FORWARDS_MAX: usize = 4;
/// Bytes of entries in flight to one follower, or queued there, that it has not acknowledged; an
/// entry counts for at least 4 KiB, and one larger entry goes alone.
pub const REPLICATION_HELD_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Bytes of one command as it is sent between nodes and stored in the log.
pub const LOG_COMMAND_BYTES_MAX: usize = 63 * 1024 * 1024;
/// Bytes of one message between nodes.
pub const PEER_MESSAGE_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Connections from other nodes that are in their handshake or wait to be served; beyond that the
/// newest replaces the oldest handshake.
pub const PEER_CONNECTIONS_MAX: usize = 64;
/// Concurrent calls on one connection from another node.
pub const PEER_STREAMS_MAX: u32 = 256;
/// Connections that a node relays between other nodes.
pub const PEER_RELAYS_MAX: usize = 128;
/// Log entries that a leader has on their way to distant voters.
pub const ENTRIES_IN_FLIGHT_MAX: u32 = 16;
/// Bytes of a snapshot that are sent in one piece.
pub const SNAPSHOT_CHUNK_BYTES: usize = 256 * 1024;
/// Default bandwidth for snapshots that are sent to other nodes, in bytes per second.
pub const SNAPSHOT_BYTES_PER_SECOND: u64 = 64 * 1024 * 1024;
/// Sets of hints that a slow subscriber may lag behind.
pub const EFFECTS_KEPT_MAX: usize = 1_024;
/// Default number of entries applied since the last snapshot after which a new one is made.
pub const SNAPSHOT_ENTRIES: u64 = 50_000;
/// Bytes of log since the last snapshot after which a new one is made.
pub const SNAPSHOT_BYTES: u64 = 64 * 1024 * 1024;
/// Default number of entries that stay in the log though a snapshot covers them, for followers that
/// lag.
pub const LOG_KEPT_ENTRIES: u64 = 20_000;
/// The smallest number of entries that either of the two may be configured to.
pub const SNAPSHOT_ENTRIES_MIN: u64 = 100;
/// The largest.
pub const SNAPSHOT_ENTRIES_MAX: u64 = 10_000_000;
/// The oldest of those entries are purged once more bytes than this, and up to [`SNAPSHOT_BYTES`]
/// on top, were written after them since the start; not while a snapshot is being sent.
pub const LOG_KEPT_BYTES: u64 = 128 * 1024 * 1024;
/// Characters of an `Idempotency-Key` header.
pub const IDEMPOTENCY_KEY_CHARS_MAX: usize = 255;
/// Characters of an `X-Request-Id` that is accepted from the client.
pub const REQUEST_ID_CHARS_MAX: usize = 64;
/// The largest record count an agent may claim: the largest whole number every client can write.
pub const RECORD_COUNT_CLAIM_MAX: u64 = (1 << 53) - 1;
/// How long older keys may stay valid after a rotation, in milliseconds: 30 days.
pub const KEY_OVERLAP_MS_MAX: u64 = 30 * 24 * 60 * 60 * 1_000;
/// Valid API keys of one principal at a time; a rotation that would leave more is refused.
pub const KEYS_PER_AGENT_MAX: usize = 16;
/// Freezes of one namespace, or of the whole cluster, at a time.
pub const FREEZES_MAX: usize = 64;
/// The longest freeze, unless it has no end, in milliseconds: 366 days.
pub const FREEZE_MS_MAX: u64 = 366 * 24 * 60 * 60 * 1_000;
/// How long a request for a freeze waits until the executor reports the calls that are still in
/// flight, in milliseconds.
pub const FREEZE_WAIT_MS_MAX: u64 = 10_000;
/// How long a connection waits for a request's head, idle time between requests included, in
/// milliseconds. Longer than clients keep idle connections, so that they close first.
pub const HEAD_WAIT_MS_MAX: u64 = 120_000;
/// How long a request's body may take to arrive, in milliseconds.
pub const BODY_WAIT_MS_MAX: u64 = 60_000;
/// HTTP connections of one node at a time, and as many over gRPC, if it has enough open files.
pub const CONNECTIONS_MAX: usize = 16_384;
/// Concurrent calls on one gRPC connection.
pub const GRPC_STREAMS_MAX: u32 = 1_024;
/// Bytes of a refused body that are read and discarded, so that its caller sees the response.
pub const LINGER_BYTES_MAX: usize = 64 * 1024 * 1024;
/// How long that may take, in milliseconds.
pub const LINGER_MS_MAX: u64 = 5_000;
/// How long requests may take to finish during a graceful shutdown, in milliseconds.
pub const DRAIN_MS_MAX: u64 = 10_000;
/// How long a readiness check waits for a read index, in milliseconds, unless nodes are far apart.
pub const READY_WAIT_MS_MAX: u64 = 1_000;
/// Policy versions that one page of a document's history reads.
pub const POLICY_VERSIONS_PAGE_MAX: usize = 100;
/// Characters of a namespace's name.
pub const NAMESPACE_NAME_CHARS_MAX: usize = 64;
/// How long an execution order may stay unreported before it is in doubt, in milliseconds.
pub const ORDER_MS: u64 = 15 * 60 * 1_000;
/// The default lease: how long a worker holds an order without a heartbeat, in milliseconds.
pub const LEASE_MS_DEFAULT: u64 = 60_000;
/// The shortest lease that a worker may ask for, in milliseconds; the longest is `ORDER_MS`.
pub const LEASE_MS_MIN: u64 = 5_000;
/// How long after the audit tree has grown its new head is signed, in milliseconds.
pub const CHECKPOINT_MS: u64 = 1_000;
/// New leaves after which the head is signed at once.
pub const CHECKPOINT_LEAVES_MAX: u64 = 1_000;
/// How long a receipt waits for a signed head, in milliseconds.
pub const CHECKPOINT_WAIT_MS_MAX: u64 = 2_000;
/// Leaves of one receipt.
pub const RECEIPT_LEAVES_MAX: usize = 1_000;
/// Outside witnesses that may cosign heads of the audit tree.
pub const WITNESSES_MAX: usize = 16;
/// Bytes of a witness's name.
pub const WITNESS_NAME_BYTES_MAX: usize = 255;
/// Interval at which new heads are sent to the witnesses, in milliseconds.
pub const WITNESS_MS: u64 = 1_000;
/// Time-out of a request to a witness, in milliseconds.
pub const WITNESS_WAIT_MS_MAX: u64 = 5_000;
/// The longest back-off after a witness did not cosign, in milliseconds: it begins with a second
/// and doubles each time.
pub const WITNESS_REST_MS_MAX: u64 = 300_000;
/// How long a request for cosignatures waits for them, in milliseconds.
pub const COSIGNED_WAIT_MS_MAX: u64 = 10_000;
/// How far the newest cosigned head may lag behind the newest one and still be served to other
/// programs, in milliseconds.
pub const COSIGNED_BEHIND_MS_MAX: u64 = 60_000;
/// Bytes of leaves that the scrubber reads per second, half of them at a time.
pub const SCRUB_BYTES_PER_SECOND: usize = 512 * 1024;
/// Pause of the scrubber between two passes over the audit tree, in milliseconds: one hour.
pub const SCRUB_REST_MS: u64 = 60 * 60 * 1_000;
/// Bytes of one leaf of the audit tree: other programs read its length as a 16-bit number.
pub const LEAF_BYTES_MAX: usize = 65_535;
/// Names and patterns of destinations in one claim.
pub const CLAIM_DESTINATIONS_MAX: usize = 64;
/// Allowed intents that a claim examines before it yields to other requests.
pub const CLAIM_LOOKS_MAX: usize = 256;
/// Lists of destinations for which one node remembers how far workers have searched.
pub const CLAIM_QUEUES_MAX: usize = 256;
/// How long an approval link is remembered after it has expired, in milliseconds: 7 days.
pub const LINK_KEPT_MS: u64 = 7 * 24 * 60 * 60 * 1_000;
/// How long a nonce may be sent with a decision, in milliseconds.
pub const NONCE_MS: u64 = 300_000;
/// The largest difference between a decision's own time and log time, in milliseconds.
pub const DECISION_CLOCK_MS_MAX: u64 = 300_000;
/// Bytes of one document of a destination, a channel or a sink.
pub const SETTING_BYTES_MAX: usize = 64 * 1024;
/// Destinations, or channels, of one namespace.
pub const SETTINGS_MAX: usize = 256;
/// Characters of a destination's name, and of a channel's pattern over resources.
pub const DESTINATION_NAME_CHARS_MAX: usize = 256;
/// Characters of the name of a channel or a sink.
pub const CHANNEL_NAME_CHARS_MAX: usize = 64;
/// Characters of the name in a reference to a secret.
pub const SECRET_NAME_CHARS_MAX: usize = 64;
/// Characters of the environment that a destination declares.
pub const ENVIRONMENT_CHARS_MAX: usize = 64;
/// Concurrent calls to one destination.
pub const DESTINATION_CONCURRENCY_MAX: u16 = 256;
/// The default number of concurrent calls to one destination.
pub const DESTINATION_CONCURRENCY_DEFAULT: u16 = 16;
/// The longest time-out of a connector's request, in milliseconds.
pub const CONNECTOR_TIMEOUT_MS_MAX: u32 = 120_000;
/// The default time-out of a connector's request, in milliseconds.
pub const CONNECTOR_TIMEOUT_MS_DEFAULT: u32 = 10_000;
/// Bytes of a name in a database: servers truncate longer ones.
pub const SQL_NAME_BYTES_MAX: usize = 63;
/// The default time-out of a statement, in milliseconds.
pub const SQL_STATEMENT_MS_DEFAULT: u32 = 30_000;
/// The default time-out of a statement that waits for a lock, in milliseconds.
pub const SQL_LOCK_MS_DEFAULT: u32 = 5_000;
/// Time after which a transaction that is not committing yet is aborted, in milliseconds.
pub const SQL_TRANSACTION_MS_MAX: u64 = 600_000;
/// Records that one statement reads or writes.
pub const SQL_RECORDS_MAX: usize = 1_000;
/// Bytes of the parameters of one statement, unless a single record has more.
pub const SQL_BYTES_MAX: usize = 1024 * 1024;
/// Bytes of current values that are read at a time from a database, as JSON.
pub const SQL_READ_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Rows in the sample of a statement's preview.
pub const SQL_SAMPLE_ROWS_MAX: usize = 10;
/// Tables in which one statement may change rows, cascades and triggers included.
pub const SQL_TABLES_MAX: usize = 100;
/// Records that one request to an HTTP interface reads or writes.
pub const REST_RECORDS_MAX: u32 = 1_000;
/// Bytes of a response that holds records.
pub const REST_ANSWER_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Bytes of the values that a target computed on a write, which a rollback expects to find.
pub const KEPT_AS_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Time after which no further record of an intent is written over HTTP under one claim, in
/// milliseconds.
pub const REST_MS_MAX: u64 = 600_000;
/// How often a record is read and written again under one claim, after a conflicting change or
/// because the target was busy.
pub const REST_TRIES_MAX: u32 = 5;
/// Responses to refused writes that are kept of one intent.
pub const REST_ANSWERS_MAX: usize = 20;
/// Records whose rows are read at a time for a preview.
pub const ROWS_AT_A_TIME: usize = 1_000;
/// Bytes of all rows of a preview: what an intent would change is stored, so that it can be
/// restored.
pub const ROWS_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Bytes of rows that make a chunk of a preview in the log: the last row may take it beyond.
pub const ROWS_CHUNK_BYTES: usize = 768 * 1024;
/// Fields that are named where rows differ from the expected ones.
pub const DIFFERENCES_MAX: usize = 100;
/// Mails of one intent.
pub const MAILS_MAX: usize = 1_000;
/// Time after which no further mail of an intent is begun, in milliseconds.
pub const MAILS_MS_MAX: u64 = 600_000;
/// The default time-out of a mail, in milliseconds.
pub const MAIL_TIMEOUT_MS_DEFAULT: u32 = 30_000;
/// Responses to accepted mails that are kept of one intent, and as many to refused ones.
pub const MAIL_ANSWERS_MAX: usize = 20;
/// Bytes of one mail address.
pub const MAIL_ADDRESS_BYTES_MAX: usize = 254;
/// The default time for the executor's calls to finish when a node shuts down, in milliseconds: the
/// longest time-out, and some time to report.
pub const EXECUTOR_DRAIN_MS_DEFAULT: u64 = 130_000;
/// The longest such time that can be configured, in milliseconds.
pub const EXECUTOR_DRAIN_MS_MAX: u64 = 600_000;
/// Bytes of a target's response that are stored with an outcome.
pub const CAPTURE_BYTES_MAX: usize = 16 * 1024;
/// Bytes of a target's response to a write that are read and judged.
pub const ANSWER_BYTES_MAX: usize = 1024 * 1024;
/// Consecutive failed calls to a destination that open its circuit breaker.
pub const BREAKER_FAULTS: u32 = 5;
/// How long a circuit breaker stays open the first time, in milliseconds; it doubles each time.
pub const BREAKER_MS_MIN: u64 = 10_000;
/// The longest that a circuit breaker stays open, in milliseconds.
pub const BREAKER_MS_MAX: u64 = 300_000;
/// The longest `Retry-After` of a target that keeps its breaker open, in milliseconds: a day.
pub const RETRY_AFTER_MS_MAX: u64 = 86_400_000;
/// How often a refused connection is retried under one claim.
pub const CONNECT_TRIES_MAX: u32 = 5;
/// How long refused connections are retried under one claim, in milliseconds.
pub const CONNECT_WITHIN_MS: u64 = 60_000;
/// Time-out for connecting to a target, DNS look-up and TLS handshake included, in milliseconds.
pub const CONNECT_MS_MAX: u64 = 5_000;
/// Bytes of the status line and headers of a target's response.
pub const ANSWER_HEAD_BYTES_MAX: usize = 64 * 1024;
/// Bytes of a URL that a request is sent to.
pub const URL_BYTES_MAX: usize = 8 * 1024;
/// Bytes of one header value that is sent to a target.
pub const HEADER_BYTES_MAX: usize = 8 * 1024;
/// Bytes of a request's body that is sent to a target.
pub const OUTBOUND_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Steps of one template; reading and writing data counts too.
pub const TEMPLATE_STEPS_MAX: u64 = 5_000_000;
/// Bytes of one secret.
pub const SECRET_BYTES_MAX: usize = 16 * 1024;
/// How long a command that prints a secret may take, in milliseconds.
pub const SECRET_WAIT_MS_MAX: u64 = 5_000;
/// Time-out of a request for an access token, in milliseconds.
pub const TOKEN_TIMEOUT_MS: u64 = 10_000;
/// Back-off after a failed request for an access token, in milliseconds; it doubles each time.
pub const TOKEN_PAUSE_MS_MIN: u64 = 5_000;
/// The longest back-off after failed requests for an access token, in milliseconds.
pub const TOKEN_PAUSE_MS_MAX: u64 = 60_000;
/// Claims of one intent by the executor; after the last one without an outcome it stays in doubt.
pub const EXECUTOR_ATTEMPTS_MAX: u32 = 5;
/// Claims that one command marks as in doubt when another executor takes over.
pub const TAKE_OVER_ROWS_MAX: usize = 1_000;
/// Attempts to deliver one notification, unless its intent still waits for those whom it asks.
pub const DELIVERY_ATTEMPTS_MAX: u32 = 5;
/// Time-out of one attempt to deliver a notification, in milliseconds.
pub const DELIVERY_TIMEOUT_MS: u64 = 8_000;
/// How long a notification's row is kept after its end, in milliseconds: 7 days.
pub const DELIVERY_KEPT_MS: u64 = 7 * 24 * 60 * 60 * 1_000;
/// Notifications that one node sends concurrently.
pub const DELIVERIES_AT_A_TIME_MAX: usize = 64;
/// Characters of the error that is kept of a failed attempt.
pub const ERROR_CHARS_MAX: usize = 300;
/// Sinks of one namespace: each is sent the whole audit log.
pub const SINKS_MAX: usize = 16;
/// Sinks that one node sends to concurrently; those that fail get at most half of the places.
pub const SINKS_AT_A_TIME_MAX: usize = 16;
/// Leaves that a sink is sent in one batch.
pub const SINK_LEAVES_MAX: u64 = 512;
/// Bytes of leaves that a sink is sent in one batch; one longer leaf goes alone.
pub const SINK_BYTES_MAX: usize = 256 * 1024;
/// Leaves that a sink is sent ahead of its cursor in the ledger. A verifier of the stream remembers
/// as many, to recognise repeats.
pub const SINK_AHEAD_MAX: u64 = 16_384;
/// How often the cursor of a sink advances, in milliseconds.
pub const SINK_CURSOR_MS: u64 = 1_000;
/// Time-out of one batch to a sink, in milliseconds.
pub const SINK_TIMEOUT_MS: u64 = 30_000;
/// The longest back-off before a sink that failed is retried, in milliseconds.
pub const SINK_PAUSE_MS_MAX: u64 = 30_000;
/// The default validity of a join token, in milliseconds: one hour.
pub const JOIN_TOKEN_MS_DEFAULT: u64 = 60 * 60 * 1_000;
/// The longest validity of a join token, in milliseconds: 24 hours.
pub const JOIN_TOKEN_MS_MAX: u64 = 24 * 60 * 60 * 1_000;
/// How long a change of the cluster's membership may take until its outcome is unknown, in
/// milliseconds.
pub const CLUSTER_CHANGE_MS_MAX: u64 = 30_000;
/// How long a request for a backup waits until its outcome is unknown, in milliseconds: an hour.
pub const BACKUP_MS_MAX: u64 = 60 * 60 * 1_000;
/// Groups of one namespace.
pub const GROUPS_MAX: usize = 256;
/// Principals that one group lists.
pub const GROUP_MEMBERS_MAX: usize = 1_000;
/// Groups of the identity provider that one group lists.
pub const GROUP_CLAIMS_MAX: usize = 32;
/// Bytes of the name of a group at the identity provider.
pub const GROUP_CLAIM_BYTES_MAX: usize = 512;
/// Bytes of all such names of one person, with four more for each.
pub const CLAIMS_BYTES_MAX: usize = 32 * 1024;
/// Groups that one approval rule names in `all_of`.
pub const RULE_GROUPS_MAX: usize = 8;
/// Sessions of one principal; a further one ends the oldest.
pub const SESSIONS_MAX: usize = 64;
/// Intents of one decision.
pub const SELECTION_MAX: usize = 1_000;
/// Dedup windows of the intents of one decision, unless it is about one intent.
pub const SELECTION_WINDOWS_MAX: usize = 200_000;
/// Held intents that the queue groups: the oldest.
pub const QUEUE_INTENTS_MAX: usize = 20_000;
/// Standing approvals of one namespace, and also its delegations.
pub const GRANTS_MAX: usize = 1_000;
/// Those for one agent, or to one delegate.
pub const GRANTS_OF_ONE_MAX: usize = 100;
/// How long either may last.
pub const GRANT_MS_MAX: u64 = 90 * 24 * 60 * 60 * 1_000;
/// How long either is listed after its end, while there is room.
pub const GRANT_KEPT_MS: u64 = 30 * 24 * 60 * 60 * 1_000;
/// Patterns of resources of one delegation.
pub const DELEGATED_PATTERNS_MAX: usize = 32;
/// Bytes of each.
pub const DELEGATED_PATTERN_BYTES_MAX: usize = 256;
