//! Durable rows that recognise a repeated request. The rules of [`crate::rows`] hold.

use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{Digest, IntentId, LogTime};

/// A remembered `Idempotency-Key` header.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RequestKeyRow {
    #[n(0)]
    pub(crate) body: Digest,
    #[n(1)]
    pub(crate) kept_until: LogTime,
    #[n(2)]
    pub(crate) answer: StoredAnswer,
    /// When a tick deletes it without reading it, from feature level 17 on.
    #[n(3)]
    pub(crate) removed_at: Option<LogTime>,
}

/// What a remembered header replays.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) enum StoredAnswer {
    /// The reply to the submit of this intent.
    #[n(0)]
    Submitted(#[n(0)] IntentId),
    /// An encoded reply.
    #[n(1)]
    Reply(#[cbor(n(0), with = "minicbor::bytes")] Vec<u8>),
}

/// A bound body `idempotency_key`, or a repeat window.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct IdempotencyKeyRow {
    #[n(0)]
    pub(crate) first: IntentId,
    #[n(1)]
    pub(crate) bound_until: LogTime,
    /// Present for a repeat window, which lasts this long after the end of its intent.
    #[n(2)]
    pub(crate) window_ms: Option<u64>,
}

/// A kept reply.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ReplyRow {
    #[n(0)]
    pub(crate) kept_until: LogTime,
    #[cbor(n(1), with = "minicbor::bytes")]
    pub(crate) reply: Vec<u8>,
}
