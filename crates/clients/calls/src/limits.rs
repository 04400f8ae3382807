//! The limits on calls and their results.

use std::time::Duration;

/// Bytes of a result that is stored at the gate; of a larger one only the outcome is.
pub const RESULT_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Characters of revised arguments that a model is shown.
pub const REVISED_CHARS_MAX: usize = 4_000;
/// Bytes of a tool's name.
pub const TOOL_NAME_BYTES_MAX: usize = 256;
/// Gated calls at a time.
pub const CALLS_MAX: usize = 1_024;
/// Open calls that are remembered, and allowed intents that are watched.
pub const WATCHED_MAX: usize = 10_000;
/// How long a caller waits for the gate's own write before it asks why that has not started.
pub const GATE_WRITE_WAIT: Duration = Duration::from_secs(2);
/// How long an order lasts at the gate.
pub const ORDER_LIFE: Duration = Duration::from_secs(15 * 60);
/// How long a key lasts after its intent has ended, unless it is random for one request.
pub const KEY_LIFETIME: Duration = Duration::from_secs(30 * 24 * 60 * 60);
