//! Durable rows of approval links. The rules of [`crate::rows`] hold.

use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{AgentId, Digest, IntentId, KeyId, LogTime, NamespaceId};

/// How a decision was made, where it was not made with the person's own key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Factor {
    /// Through an approval link.
    #[n(0)]
    Link,
    /// By a button in Slack; from feature level 7 on.
    #[n(1)]
    Slack,
}

/// The name that decisions through a link are shown under.
pub(crate) const LINK_NAME: &str = "approval_link";

/// An approval link: one reviewer's decision on one intent, carried by a token.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LinkRow {
    /// SHA-256 of the token.
    #[n(0)]
    pub token_hash: Digest,
    /// The token, sealed with the data key of the nodes.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub token_sealed: Vec<u8>,
    /// Where it is valid.
    #[n(2)]
    pub namespace: NamespaceId,
    /// What it decides.
    #[n(3)]
    pub intent: IntentId,
    /// Whose decision it carries.
    #[n(4)]
    pub reviewer: AgentId,
    /// The key that requested it.
    #[n(5)]
    pub credential: KeyId,
    /// When it was issued.
    #[n(6)]
    pub issued_at: LogTime,
    /// When it expires, with its intent.
    #[n(7)]
    pub expires_at: LogTime,
    /// When it was used.
    #[n(8)]
    pub used_at: Option<LogTime>,
}

/// What an intent records of its links.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct LinkMark {
    /// When one of them was last used.
    #[n(0)]
    pub used_at: Option<LogTime>,
    /// A decision through one of them rejected the intent.
    #[n(1)]
    pub rejected: bool,
}
