//! The commands, events and rows of approval links.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::Facts;
use types::{AgentId, Digest, IntentId, KeyId, LogTime, NamespaceId};

use crate::forms::intents::commands::ReplayGuard;
use crate::forms::intents::votes::Identities;

/// See [`crate::forms::Command::IssueLink`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct IssueLink {
    /// Which intent.
    #[n(0)]
    pub intent: IntentId,
    /// SHA-256 of the token, if a new one is needed.
    #[n(1)]
    pub token_hash: Digest,
    /// The token, sealed with the data key of the nodes.
    #[cbor(n(2), with = "minicbor::bytes")]
    pub token_sealed: Vec<u8>,
    /// Which principals are the same person; from feature level 2 on.
    #[n(3)]
    pub who: Option<Identities>,
}

/// See [`crate::forms::Command::DecideByLink`].
#[derive(Debug, Clone, PartialEq, Encode, Decode)]
pub struct DecideByLink {
    /// SHA-256 of the link's token.
    #[n(0)]
    pub token: Digest,
    /// Approves or rejects.
    #[n(1)]
    pub approves: bool,
    /// What the person saw.
    #[n(2)]
    pub digest: Option<Digest>,
    /// Facts for the version in force, if it is not the one the intent was judged by.
    #[n(3)]
    pub facts: Option<Facts>,
    /// The person's reason.
    #[n(4)]
    pub reason: Option<String>,
    /// Replay protection.
    #[n(5)]
    pub guard: Option<ReplayGuard>,
    /// Which principals are the same person; from feature level 2 on.
    #[n(6)]
    pub who: Option<Identities>,
    /// The rejection asks the agent for changes; from feature level 11 on.
    #[n(7)]
    pub requests_changes: Option<bool>,
}

/// What happens to an approval link.
#[derive(Debug, Clone, PartialEq)]
pub enum LinkEvent {
    /// An approval link was issued.
    LinkIssued {
        /// The link.
        row: Box<LinkRow>,
        /// The reviewer's name.
        name: String,
    },
    /// A decision came through an approval link.
    LinkUsed {
        /// The link, used up.
        row: Box<LinkRow>,
        /// The decision was a rejection.
        rejected: bool,
    },
}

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
