//! Commands about approval links.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::Facts;
use types::{Digest, IntentId};

use crate::command::guard::ReplayGuard;
use crate::identities::Identities;

/// See [`crate::Command::IssueLink`].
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

/// See [`crate::Command::DecideByLink`].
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
