//! What a vote records: who cast it, which principals are one person, how the vote reached the
//! gate, and who had a hand in the intent.
//!
//! Invariant: only the gate says that a decision came through a link or from Slack. The other
//! channels are what the client stated.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{AgentId, DelegationId, KeyId, LogTime};

/// Which principals are the same person, as far as the node knows that accepted the command. People
/// and their bots are recognised by names, whose spellings are compared there: the tables for that
/// differ from build to build, and replicas must not.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Identities {
    /// Other principals that are the same person.
    #[n(0)]
    pub same: Vec<AgentId>,
    /// The intent was submitted by this person, or by who created the key in use.
    #[n(1)]
    pub asked: bool,
    /// The person owns the agent of an intent that policy lets its owner confirm, and uses no key
    /// that the agent may hold; from feature level 17 on.
    #[cbor(n(2), skip_if = "types::codec::is_false")]
    pub may_confirm: bool,
    /// The arranged delegations that the person may use, because their admin has no hand in the
    /// intent or in the key; from feature level 18 on.
    #[cbor(n(3), skip_if = "Vec::is_empty")]
    pub arranged: Vec<DelegationId>,
}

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

/// The approval of one person.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Vote {
    /// Who.
    #[n(0)]
    pub agent: AgentId,
    /// Under which name.
    #[n(1)]
    pub name: String,
    /// With which key.
    #[n(2)]
    pub credential: KeyId,
    /// The owner of the voter; two with one owner are one person.
    #[n(3)]
    pub owner: Option<String>,
    /// When.
    #[n(4)]
    pub at: LogTime,
    /// How the vote was cast, if not with the voter's key.
    #[n(5)]
    pub factor: Option<Factor>,
    /// [`crate::forms::access::AgentRow::changes`] of the voter then: the vote counts until that
    /// changes.
    #[cbor(n(6), skip_if = "is_zero")]
    pub changes: u32,
    /// In whose place it was cast, if under a delegation.
    #[n(7)]
    pub delegated: Option<Box<Delegated>>,
    /// How it was given; from feature level 11 on.
    #[n(8)]
    pub origin: Option<VoteOrigin>,
}

/// The delegation that a vote was cast under, and its delegator then.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Delegated {
    /// The delegation.
    #[n(0)]
    pub id: DelegationId,
    /// The delegator.
    #[n(1)]
    pub agent: AgentId,
    /// Their name.
    #[n(2)]
    pub name: String,
    /// Their owner.
    #[n(3)]
    pub owner: Option<String>,
}

pub(crate) fn is_zero(number: &u32) -> bool {
    *number == 0
}

impl Vote {
    /// The principal whose groups count.
    #[must_use]
    pub fn counts_as(&self) -> AgentId {
        self.delegated.as_ref().map_or(self.agent, |delegated| delegated.agent)
    }

    /// Whether it is the confirmation of the agent's owner, and not a reviewer's approval.
    #[must_use]
    pub fn is_confirmation(&self) -> bool {
        self.origin.is_some_and(|origin| origin.is_confirmation)
    }

    /// The name that the vote is shown under: the voter's, or that of the link.
    #[must_use]
    pub fn shown_name(&self) -> &str {
        match self.factor {
            None | Some(Factor::Slack) => &self.name,
            Some(Factor::Link) => LINK_NAME,
        }
    }
}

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

/// Why a person's approval does not count. The text follows "you".
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode, thiserror::Error)]
#[cbor(index_only)]
pub enum Exclusion {
    /// They revised the intent, and its rule excludes revisers.
    #[n(0)]
    #[error("revised this intent, and its policy does not let a reviser approve")]
    Revised,
    /// Its rule was lowered after a change of theirs.
    #[n(1)]
    #[error("made a change after which this intent needs fewer or other approvals")]
    Lowered,
    /// They put themselves into a group that it needs.
    #[n(2)]
    #[error("added yourself to a group that this intent needs while it was held")]
    JoinedGroup,
    /// They use a delegation from an admin who is not independent of the intent or of them.
    #[n(3)]
    #[error(
        "have this delegation from an admin who requested or revised the intent, or may hold your \
         API key"
    )]
    Arranged,
}

/// The people who have changed a held intent or its approval rule.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Involved {
    /// The author of each revision, oldest first.
    #[n(0)]
    pub revisers: Vec<AgentId>,
    /// Those after whose changes the rule was lowered, sorted.
    #[n(1)]
    pub lowered_by: Vec<AgentId>,
}
