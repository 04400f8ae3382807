//! What an open intent waits for, and the commands by which the leader follows a change of that.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::Facts;
use types::{Digest, IntentId, LogTime};

/// What has to happen next for an open intent. It is worked out when it is read, and never stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WaitingFor {
    /// The gate reads from a target, and then goes on by itself.
    Read(OwnRead),
    /// Approvals are missing, of these groups or named people. Without any, all reviewers count.
    People(Vec<String>),
    /// It cannot go on unless somebody changes the people, the policy or the intent.
    Nobody(Impasse),
    /// Its agent or a worker has to start it, or to report its outcome.
    Caller,
    /// Another write has to end first.
    Turn,
    /// A freeze has to end.
    Freeze,
    /// Its agent has to be resumed.
    SuspendedAgent,
    /// The gate makes the write, or will once the destination can be called.
    Target,
    /// A reviewer has to say whether the write happened.
    Resolution,
}

/// What the gate reads for an intent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OwnRead {
    /// Its preview, before which nobody can decide.
    Preview,
    /// Its preview, again after a fault.
    FailedPreview,
    /// Its look-ups, again after a fault.
    FailedLookup,
    /// Its look-ups, because somebody whom they named is no longer a reviewer.
    Successor,
}

/// Why nobody can let an intent go on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Impasse {
    /// Fewer people may approve it than its rule requires.
    #[n(0)]
    TooFewApprovers,
    /// A rule blocks it.
    #[n(1)]
    Blocked,
    /// A blocking rule cannot be evaluated.
    #[n(2)]
    Unchecked,
    /// A hard budget or an order rule would refuse its last approval.
    #[n(3)]
    LimitReached,
    /// Its agent was revoked.
    #[n(4)]
    AgentRevoked,
    /// An equal write has taken its dedup window.
    #[n(5)]
    Duplicate,
}

/// See [`crate::forms::Command::Announce`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Announcement {
    /// A held intent.
    #[n(0)]
    pub intent: IntentId,
    /// Its approval digest when the leader looked at it.
    #[n(1)]
    pub digest: Digest,
    /// Why nobody can approve it; `None` if people can who may not know that yet.
    #[n(2)]
    pub impasse: Option<Impasse>,
    /// False if the notification of its hold has already said so.
    #[n(3)]
    pub notifies: bool,
}

/// The last [`Announcement`] about an intent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Announced {
    /// When it was made.
    #[n(0)]
    pub at: LogTime,
    /// Which round of approvals it was about.
    #[n(1)]
    pub digest: Digest,
    /// What it said.
    #[n(2)]
    pub impasse: Option<Impasse>,
}

/// See [`crate::forms::Command::NameApprovers`].
#[derive(Debug, Clone, PartialEq, Encode, Decode)]
pub struct NameApprovers {
    /// A held intent.
    #[n(0)]
    pub intent: IntentId,
    /// Its approval digest before the facts were made.
    #[n(1)]
    pub digest: Digest,
    /// Its facts, with the people whom the names stand for now.
    #[n(2)]
    pub facts: Facts,
}

impl WaitingFor {
    /// Every name that [`WaitingFor::kind`] gives.
    pub const KINDS: [&str; 9] = [
        "read",
        "people",
        "nobody",
        "caller",
        "turn",
        "freeze",
        "suspended_agent",
        "target",
        "resolution",
    ];

    /// Its name in the API and in metrics.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Read(_) => "read",
            Self::People(_) => "people",
            Self::Nobody(_) => "nobody",
            Self::Caller => "caller",
            Self::Turn => "turn",
            Self::Freeze => "freeze",
            Self::SuspendedAgent => "suspended_agent",
            Self::Target => "target",
            Self::Resolution => "resolution",
        }
    }

    /// The name of its cause in the API, for the kinds that have several.
    #[must_use]
    pub fn cause(&self) -> Option<&'static str> {
        match self {
            Self::Read(OwnRead::Preview) => Some("preview"),
            Self::Read(OwnRead::FailedPreview) => Some("preview_failed"),
            Self::Read(OwnRead::FailedLookup) => Some("lookup_failed"),
            Self::Read(OwnRead::Successor) => Some("successor"),
            Self::Nobody(impasse) => Some(impasse.name()),
            _ => None,
        }
    }

    /// Why nobody can let the intent go on, if that is so.
    #[must_use]
    pub fn impasse(&self) -> Option<Impasse> {
        if let Self::Nobody(impasse) = self { Some(*impasse) } else { None }
    }

    /// Sentences for people and models. They name no person and no value of the intent.
    #[must_use]
    pub fn message(&self) -> &'static str {
        match self {
            Self::Read(OwnRead::Preview) => "The gate is reading what it would change.",
            Self::Read(OwnRead::FailedPreview) => {
                "The gate could not read what it would change, and keeps trying."
            }
            Self::Read(OwnRead::FailedLookup) => "A look-up has failed, and the gate keeps trying.",
            Self::Read(OwnRead::Successor) => {
                "One of its approvers has left, and the gate is looking up who takes their place."
            }
            Self::People(_) => "It is awaiting approval.",
            Self::Nobody(impasse) => impasse.message(),
            Self::Caller => "Its agent or a worker has to carry it out and report the outcome.",
            Self::Turn => "Another write has to finish first.",
            Self::Freeze => "A freeze has to end first.",
            Self::SuspendedAgent => "Its agent is suspended, and an admin has to resume it first.",
            Self::Target => "The gate carries it out as soon as the target takes it.",
            Self::Resolution => {
                "Its outcome is unknown. A reviewer has to check the target and resolve it."
            }
        }
    }
}

impl Impasse {
    /// Its name in the API and in the audit log.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::TooFewApprovers => "too_few_approvers",
            Self::Blocked => "blocked",
            Self::Unchecked => "block_unchecked",
            Self::LimitReached => "limit_reached",
            Self::AgentRevoked => "agent_revoked",
            Self::Duplicate => "duplicate",
        }
    }

    /// What is wrong, and what to do about it.
    #[must_use]
    pub fn message(self) -> &'static str {
        match self {
            Self::TooFewApprovers => {
                "Nobody can approve it, because too few people may give the approvals that it \
                 needs. Add existing reviewers to its groups, register more if it needs no group, \
                 or reject it."
            }
            Self::Blocked => {
                "Nobody can approve it, because a rule now blocks it. Revise it, reject it, or \
                 change the rule."
            }
            Self::Unchecked => {
                "Nobody can approve it, because a blocking rule cannot be checked. Revise it, \
                 reject it, or repair the rule. Trying to approve it repeats its look-ups."
            }
            Self::LimitReached => {
                "Nobody can approve it, because a budget or an order rule blocks it now. Reject \
                 it, or approve it once it fits."
            }
            Self::AgentRevoked => "It cannot run, because its agent was revoked. Cancel it.",
            Self::Duplicate => {
                "It cannot run, because an equal write was allowed after it. Cancel it."
            }
        }
    }
}
