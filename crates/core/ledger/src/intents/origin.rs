//! How a decision reached the gate, as recorded from feature level 11 on.
//!
//! Invariant: only the gate says that a decision came through a link or from Slack. The other
//! channels are what the client stated.

use minicbor::{Decode, Encode};
use types::KeyId;

/// The way that a decision came.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum VoteChannel {
    /// With a key or a session, from a client that named no other channel.
    #[default]
    #[n(0)]
    Api,
    /// From a client that says it is the review page.
    #[n(1)]
    Page,
    /// From a client that says it is the command line.
    #[n(2)]
    Cli,
    /// With the token of an approval link.
    #[n(3)]
    Link,
    /// By a button in Slack.
    #[n(4)]
    Slack,
}

impl VoteChannel {
    /// Its name in the API and in the audit log.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Api => "api",
            Self::Page => "page",
            Self::Cli => "cli",
            Self::Link => "link",
            Self::Slack => "slack",
        }
    }
}

/// How an approval or a rejection was given.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct VoteOrigin {
    /// The way that it came.
    #[n(0)]
    pub channel: VoteChannel,
    /// Whether it named the intent's digest.
    #[n(1)]
    pub named_digest: bool,
    /// Whether it is the confirmation of the agent's owner; from feature level 17 on.
    #[cbor(n(2), skip_if = "types::codec::is_false")]
    pub is_confirmation: bool,
}

impl VoteOrigin {
    /// That of a reviewer's decision.
    #[must_use]
    pub const fn new(channel: VoteChannel, named_digest: bool) -> Self {
        Self { channel, named_digest, is_confirmation: false }
    }
}

/// What is recorded of a rejection besides its author and its reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Rejection {
    /// The key that was used.
    #[n(0)]
    pub credential: KeyId,
    /// How it was given.
    #[n(1)]
    pub origin: VoteOrigin,
    /// The reviewer asks the agent to change the request and to submit it again.
    #[n(2)]
    pub requests_changes: bool,
}
