//! The rows and keys by which a repeated request is recognised.

use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{AgentId, Digest, IntentId, LogTime, NamespaceId, Proposal};

use crate::forms::sameness::write::{Comparison, Write};
use crate::forms::table::inline::InlineKey;
use crate::forms::table::{self, Table};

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

/// An open dedup window.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct WindowRow {
    /// The intent that opened it.
    #[n(0)]
    pub first: IntentId,
    /// Its length.
    #[n(1)]
    pub window_ms: u64,
    /// Latest of acceptance, release by approval and last claim.
    #[n(2)]
    pub since: LogTime,
    /// `None` while the intent's phase holds it open.
    #[n(3)]
    pub ends_at: Option<LogTime>,
    /// When a tick deletes it without reading it, from feature level 17 on.
    #[n(4)]
    pub removed_at: Option<LogTime>,
}

/// How far the intents from before the index have been added to it.
#[derive(Encode, Decode)]
pub(crate) struct IndexRow {
    /// The key of the next joinable intent to add; `None` once all are added.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub(crate) next: Option<Vec<u8>>,
}

/// The key of a namespace's [`IndexRow`].
pub(crate) fn index_key(namespace: NamespaceId) -> InlineKey {
    InlineKey::new(namespace, Table::TwinIndex)
}

/// The key of an intent in the index.
pub(crate) fn twin_key(namespace: NamespaceId, digest: &Digest, intent: IntentId) -> Vec<u8> {
    let mut key = table::with_digest(namespace, Table::Twins, digest);
    key.extend_from_slice(&intent.0.to_be_bytes());
    key
}

/// The same for all submits of an agent that differ in nothing but their time limit.
pub(crate) fn join_key(agent: AgentId, proposal: &Proposal) -> Digest {
    Write { agent, proposal, by_value: None, place: None }.stored_digest(Comparison::Request)
}
