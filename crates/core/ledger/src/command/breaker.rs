//! Commands about circuit breakers.

use alloc::string::String;

use minicbor::{Decode, Encode};
use types::{Digest, LogIndex};

/// See [`crate::Command::SwitchBreaker`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SwitchBreaker {
    /// The executor's own epoch; refused once another one began.
    #[n(0)]
    pub epoch: LogIndex,
    /// Which destination, by its name.
    #[n(1)]
    pub destination: String,
    /// Digest of its document.
    #[n(2)]
    pub document: Digest,
    /// The error of its last call; `None` closes the breaker.
    #[n(3)]
    pub fault: Option<String>,
    /// The target's `Retry-After`, in milliseconds: the breaker stays open at least this long.
    /// Feature level 4.
    #[n(4)]
    pub retry_after_ms: Option<u64>,
}
