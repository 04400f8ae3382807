//! Replay protection of a decision.

use minicbor::{Decode, Encode};
use types::{Digest, LogTime};

/// The nonce and the time of a decision, against replay. What is absent is not checked.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct ReplayGuard {
    /// The nonce, as checked by the node that accepted the request.
    #[n(0)]
    pub nonce: Option<NonceClaim>,
    /// When the decision was made, by the sender's clock.
    #[n(1)]
    pub decided_at: Option<ClaimedTime>,
}

/// A nonce, as checked by a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum NonceClaim {
    /// The field is present and empty.
    #[n(0)]
    Missing,
    /// No node of this cluster issued it.
    #[n(1)]
    Unknown,
    /// Issued by a node of this cluster.
    #[n(2)]
    Genuine {
        /// SHA-256 of its text.
        #[n(0)]
        digest: Digest,
        /// When it expires.
        #[n(1)]
        expires_at: LogTime,
    },
}

/// The time stamp of a sender.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum ClaimedTime {
    /// Not a time.
    #[n(0)]
    Invalid,
    /// Unix milliseconds.
    #[n(1)]
    At(#[n(0)] u64),
}

/// Why a decision was refused as a replay.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum ReplayReason {
    /// The nonce is empty.
    #[n(0)]
    NonceRequired,
    /// No node issued it.
    #[n(1)]
    NonceUnknown,
    /// It was used before.
    #[n(2)]
    NonceAlreadyUsed,
    /// It has expired.
    #[n(3)]
    NonceExpired,
    /// The time is malformed.
    #[n(4)]
    TimestampInvalid,
    /// The time differs too much from log time.
    #[n(5)]
    TimestampOutOfTolerance,
}

impl ReplayReason {
    /// Every reason.
    pub const ALL: [Self; 6] = [
        Self::NonceRequired,
        Self::NonceUnknown,
        Self::NonceAlreadyUsed,
        Self::NonceExpired,
        Self::TimestampInvalid,
        Self::TimestampOutOfTolerance,
    ];

    /// The name used on the wire.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::NonceRequired => "nonce_required",
            Self::NonceUnknown => "nonce_unknown",
            Self::NonceAlreadyUsed => "nonce_already_used",
            Self::NonceExpired => "nonce_expired",
            Self::TimestampInvalid => "timestamp_invalid",
            Self::TimestampOutOfTolerance => "timestamp_out_of_tolerance",
        }
    }
}
