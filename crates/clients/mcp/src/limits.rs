//! Every limit of the proxy and the hook.

use std::time::Duration;

pub(crate) use calls::limits::{CALLS_MAX, ORDER_LIFE, WATCHED_MAX};

/// Bytes of a client's message: what the gate accepts in a request.
pub(crate) const CLIENT_MESSAGE_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Bytes of a server's message.
pub(crate) const SERVER_MESSAGE_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Bytes of HTTP request bodies that are held at a time.
pub(crate) const BODIES_BYTES_MAX: usize = 256 * 1024 * 1024;
/// Bytes of the results that a proxy keeps in memory because the gate must not store them.
pub(crate) const KEPT_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Characters of a description that the hook sends as the reason; escaped, they fit a context.
pub(crate) const REASON_CHARS_MAX: usize = 2_000;
/// Bytes of a request id.
pub(crate) const ID_BYTES_MAX: usize = 1024;
/// Bytes of the ids under which a refused message is answered.
pub(crate) const REFUSED_ID_BYTES_MAX: usize = 64 * 1024;
/// Bytes of a client's capabilities that are kept for its held calls.
pub(crate) const CAPABILITIES_BYTES_MAX: usize = 8 * 1024;
/// HTTP connections at a time; more wait in the accept queue.
pub(crate) const CONNECTIONS_MAX: usize = 1_024;
/// Requests in flight on standard input, or to one child process.
pub(crate) const REQUESTS_MAX: usize = 1_024;
/// Approved calls that are carried out at a time.
pub(crate) const APPROVED_CALLS_MAX: usize = 8;
/// Calls in doubt whose late answer is awaited at a time.
pub(crate) const LATE_ANSWERS_MAX: usize = 256;
/// Clients that are remembered for one call, which they have all made.
pub(crate) const CALL_CLIENTS_MAX: usize = 16;
/// Requests that are remembered for one call; with more, cancelling them does not withdraw it.
pub(crate) const CALL_REQUESTS_MAX: usize = 16;
/// Submits for one call, which submits again after each equal call that it has waited for.
pub(crate) const SUBMITS_MAX: usize = 64;
/// Notes of one kind in the state directory; the oldest make room.
pub(crate) const NOTES_MAX: usize = 2 * CALLS_MAX;
/// Characters of a client's name that reviewers see.
pub(crate) const CLIENT_NAME_CHARS_MAX: usize = 200;
/// Intents that are read at a time when a proxy or hook starts.
pub(crate) const READS_MAX: usize = 8;
/// Sessions with a child process each.
pub(crate) const SESSIONS_MAX: usize = 64;
/// Such sessions of one user.
pub(crate) const USER_SESSIONS_MAX: usize = 16;
/// Users whose tokens are kept for token exchange.
pub(crate) const USERS_MAX: usize = 10_000;
/// Tokens that are kept of one user.
pub(crate) const USER_TOKENS_MAX: usize = 8;
/// Tasks of the server whose users are remembered.
pub(crate) const SERVER_TASKS_MAX: usize = 100_000;
/// Bytes of an OAuth metadata document, and of a token file.
pub(crate) const METADATA_BYTES_MAX: usize = 256 * 1024;
/// Characters that are shown of an authorization server's error.
pub(crate) const ISSUER_ERROR_CHARS_MAX: usize = 300;
/// Tools whose definitions are remembered.
pub(crate) const TOOLS_MAX: usize = 10_000;
/// Pages of `tools/list` that are read to find a tool.
pub(crate) const TOOL_PAGES_MAX: usize = 100;
/// Messages that wait for one reader.
pub(crate) const QUEUE_MESSAGES_MAX: usize = 64;
/// Attempts in a row to resume a stream that bring no event.
pub(crate) const RESUMES_MAX: u32 = 5;

/// How long a connection waits for a request's head, idle time included.
pub(crate) const HEAD_WAIT: Duration = Duration::from_secs(120);
/// How long a request's body may take to arrive.
pub(crate) const BODY_WAIT: Duration = Duration::from_secs(60);
/// How long a client that does not read may block others before its stream is ended.
pub(crate) const READER_WAIT: Duration = Duration::from_secs(10);
/// Time-out for connecting to a server, TLS included.
pub(crate) const CONNECT_WAIT: Duration = Duration::from_secs(10);
/// Time-out of the proxy's own requests other than calls; a child may have to start first.
pub(crate) const REQUEST_WAIT: Duration = Duration::from_secs(60);
/// Time-out of a request for OAuth metadata.
pub(crate) const METADATA_WAIT: Duration = Duration::from_secs(10);
/// How long a request waits for its access token, and a proxy for the lock of a token file.
pub(crate) const TOKEN_WAIT: Duration = Duration::from_secs(30);
/// How long before its expiry an access token is renewed, unless that is over half of its life.
pub(crate) const TOKEN_MARGIN: Duration = Duration::from_secs(60);
/// How long a user's token must still be valid for an approved call to start with it.
pub(crate) const START_MARGIN: Duration = Duration::from_secs(10);
/// How long a person has to sign in.
pub(crate) const SIGN_IN_WAIT: Duration = Duration::from_secs(5 * 60);
/// How long a session without requests or streams keeps its child process.
pub(crate) const SESSION_IDLE: Duration = Duration::from_secs(30 * 60);
/// How long a child process gets to exit, after the end of its input and again after SIGTERM.
pub(crate) const EXIT_WAIT: Duration = Duration::from_secs(2);
/// How long running calls may take to finish at shutdown, and then again their reports.
pub(crate) const DRAIN_WAIT: Duration = Duration::from_secs(10);
/// How long a server's question waits for the client's answer.
pub(crate) const INPUT_WAIT: Duration = Duration::from_secs(10 * 60);
/// How long a client waits for a call that runs elsewhere before it is told so.
pub(crate) const RUNNING_WAIT: Duration = Duration::from_secs(20);
/// The longest wait that a model may ask for: clients time out after a minute.
pub(crate) const RESULT_WAIT_MAX: Duration = Duration::from_secs(45);
/// How long an approved call is left to the proxy that held it before any other claims it.
pub(crate) const TAKEOVER_WAIT: Duration = Duration::from_secs(5);
/// How long a server's answer is awaited after its call has become a doubt.
pub(crate) const LATE_WAIT: Duration = Duration::from_secs(15 * 60);
/// How long the gate gets to settle a doubt about a write of its own before a model is told of it.
pub(crate) const SETTLE_WAIT: Duration = Duration::from_secs(5);
/// How long a call waits for the submit of its client's previous call.
pub(crate) const TURN_WAIT: Duration = Duration::from_secs(7);
/// How long a call waits while a proxy that has just started reads the open calls.
pub(crate) const BACKLOG_WAIT: Duration = Duration::from_secs(20);
/// How often a call that runs is checked for its end, and for a question of its server.
pub(crate) const RUNNING_POLL: Duration = Duration::from_secs(1);
/// How long a client may take to list its roots.
pub(crate) const ROOTS_WAIT: Duration = Duration::from_secs(10);
/// How long after its call's end a result that was not delivered answers a repeat.
pub(crate) const RESULT_LIFE: Duration = Duration::from_secs(24 * 60 * 60);
/// How long after its submit a call that started at once can become a doubt, with a wide margin.
pub(crate) const NEW_DOUBT_AGE_MAX: Duration = ORDER_LIFE.saturating_mul(2);
/// How long a note is kept: longer than a call can be held.
pub(crate) const NOTE_LIFE: Duration = Duration::from_secs(32 * 24 * 60 * 60);
