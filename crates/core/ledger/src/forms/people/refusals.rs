//! Refusals about groups, decisions on many intents, standing approvals, delegations and sessions.

use alloc::string::String;

use minicbor::{Decode, Encode};
use types::limits::{GRANTS_MAX, GRANTS_OF_ONE_MAX, GROUPS_MAX};
use types::{AgentId, IntentId};

use crate::forms::intents::votes::Exclusion;

/// See [`crate::forms::Refusal::People`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, thiserror::Error)]
pub enum PeopleRefusal {
    /// The person is in no group whose approval is missing; the text says which are.
    #[n(0)]
    #[error("this approval would not count; still needed: {0}")]
    NotNeeded(#[n(0)] String),
    /// There is no such group, standing approval or delegation.
    #[n(1)]
    #[error("{0} not found; list them to see which there are")]
    Unknown(#[n(0)] String),
    /// The namespace has all the groups that it may have.
    #[n(2)]
    #[error("this namespace has {GROUPS_MAX} groups, which is the limit; delete one first")]
    GroupsFull,
    /// The same for standing approvals or delegations.
    #[n(3)]
    #[error(
        "{GRANTS_MAX} are active in this namespace, or {GRANTS_OF_ONE_MAX} for this principal, \
         which is the limit; revoke one first"
    )]
    GrantsFull,
    /// A member of the command breaks a limit: its name, and what is expected.
    #[n(4)]
    #[error("{1}")]
    Invalid(#[n(0)] String, #[n(1)] String),
    /// No standing approval can cover intents like this one, and why.
    #[n(5)]
    #[error("no standing approval can cover intents like {0}: {1}")]
    NotCoverable(#[n(0)] IntentId, #[n(1)] String),
    /// A standing approval has ended.
    #[n(6)]
    #[error("it is revoked, expired or used up; create another")]
    Ended,
    /// A principal of the identity provider gets no API key.
    #[n(7)]
    #[error("{0} signs in at the identity provider and has no API key; register an agent for one")]
    HasNoKey(#[n(0)] AgentId),
    /// An API key is no session.
    #[n(8)]
    #[error("this is an API key, not a session; rotate the key to end it")]
    NoSession,
    /// A token is older than one that says otherwise, or than a suspension.
    #[n(9)]
    #[error(
        "a newer token of this subject has another role or other groups, or the subject was \
         suspended after this token was issued; get a new token"
    )]
    Superseded,
    /// The voter, or their delegator, has changed the intent or what it needs.
    #[n(20)]
    #[error("you {1}; ask another reviewer to decide {0}")]
    Excluded(#[n(0)] IntentId, #[n(1)] Exclusion),
    /// The node has found that somebody who may not approve the intent is behind the vote.
    #[n(21)]
    #[error(
        "you, or whoever made your key, asked for this intent or changed it or its approvers; ask \
         another reviewer to decide {0}"
    )]
    Involved(#[n(0)] IntentId),
    /// Policy wants every approval to name the digest.
    #[n(22)]
    #[error(
        "policy requires that an approval names what it approves; read {0} and send its \
         `approval_digest` as `digest`"
    )]
    DigestRequired(#[n(0)] IntentId),
    /// A reviewer has tried to change the status of a person.
    #[n(40)]
    #[error("reviewers can suspend, resume and revoke only agents and workers; ask an admin")]
    NotAProgram,
    /// A reviewer has tried to end a suspension that no reviewer began.
    #[n(41)]
    #[error("{0} was not suspended by a reviewer, so only an admin can resume it; ask an admin")]
    SuspendedByAdmin(#[n(0)] AgentId),
    /// The person, or their delegator, cannot see the intent.
    #[n(50)]
    #[error("{0} is {1}")]
    Hidden(#[n(0)] IntentId, #[n(1)] HiddenBy),
    /// The person could not see the intent after their revision.
    #[n(51)]
    #[error("with this payload, {0} would be {1}")]
    WouldBeHidden(#[n(0)] IntentId, #[n(1)] HiddenBy),
    /// A freeze or a suspension stops more resources than the person was registered for.
    #[n(52)]
    #[error(
        "this could release writes to resources outside your `allowed_destinations`; ask another \
         reviewer or an admin"
    )]
    ResumesOtherResources,
    /// The plan of an undo differs from the one that the person confirmed.
    #[n(60)]
    #[error(
        "the plan has changed since it was shown, so nothing was started; review the new plan, and \
         freeze the agent first if it is still writing"
    )]
    PlanChanged,
    /// The plan of an undo has no step and no open intent.
    #[n(61)]
    #[error("the selection has nothing that can be restored or withdrawn; see its plan")]
    NothingToUndo,
}

/// Why a person cannot see an intent. The text follows "is".
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, thiserror::Error)]
pub enum HiddenBy {
    /// They are in none of the groups that this text lists.
    #[n(0)]
    #[error("restricted to members of {0}; ask one of them, or ask an admin to add you")]
    VisibleTo(#[n(0)] String),
    /// They were registered for other resources.
    #[n(1)]
    #[error("for a resource outside your `allowed_destinations`; ask another reviewer")]
    AllowedDestinations,
}

impl PeopleRefusal {
    /// Continues if a member of a command is as expected.
    pub(crate) fn unless(is_valid: bool, member: &str, expected: &str) -> Result<(), Self> {
        if is_valid { Ok(()) } else { Err(Self::Invalid(member.into(), expected.into())) }
    }
}
