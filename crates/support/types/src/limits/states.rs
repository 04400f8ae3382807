//! Limits of the states that are kept for the rollback of a guarded call.

/// Bytes of the state before a guarded call, and of the state after it, as JSON.
pub const KEPT_STATE_BYTES_MAX: usize = 1024 * 1024;
