//! Identities of voters: which principals are one person, and what a vote records.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{AgentId, DelegationId, KeyId, LogTime};

use crate::intents::origin::VoteOrigin;
use crate::rows::link::{Factor, LINK_NAME};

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
}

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
    /// [`crate::AgentRow::changes`] of the voter then: the vote counts until that changes.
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
