//! Rows of circuit breakers.

use alloc::string::String;

use minicbor::{Decode, Encode};
use types::{Digest, LogTime};

/// An open circuit breaker.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct BreakerRow {
    /// Digest of its document.
    #[n(0)]
    pub document: Digest,
    /// When it was opened.
    #[n(1)]
    pub since: LogTime,
    /// From then on one call at a time is tried, as a probe.
    #[n(2)]
    pub probe_at: LogTime,
    /// How often it was opened in a row.
    #[n(3)]
    pub times: u32,
    /// The error of the last call.
    #[n(4)]
    pub why: String,
}
