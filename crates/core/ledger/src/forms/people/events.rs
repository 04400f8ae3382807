//! The events of people who decide together, and their audit leaves.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::approvers::NamedApprovers;
use policy::budgets::Quantity;
use types::{AgentId, DelegationId, Digest, IntentId, KeyId, LogTime, Role, StandingId};

use crate::forms::access::principals::{AgentRow, KeyRow};
use crate::forms::access::sign_ins::{AccessEvent, LeafAccess};
use crate::forms::intents::head::ApprovalState;
use crate::forms::intents::votes::VoteOrigin;
use crate::forms::intents::waiting::{Announcement, Impasse};
use crate::forms::people::commands::{ChangeGroup, SaltedReason};
use crate::forms::people::rows::{DelegationRow, GroupRow, StandingLimits, StandingRow};

/// See [`crate::forms::Event::People`]. Each has one leaf, unless it says otherwise.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PeopleEvent {
    /// See [`GrantEvent`].
    Grant(GrantEvent),
    /// A standing approval has bounds, whose text is the actor's reason. The leaf belongs to the
    /// trail of the intent that it was made from, so that values in the text are erased with that.
    StandingBounded(StandingRow, Actor),
    /// It has allowed an intent of this many records, which required this many approvals.
    StandingApplied(StandingRow, IntentId, u64, Option<u32>),
    /// The approval that follows is given under it.
    DelegationUsed(IntentId, DelegationId, AgentId, Actor),
    /// The decision that follows came from Slack; whether it is a rejection.
    SlackUsed(IntentId, Actor, bool),
    /// The escalations of a held intent that begin at this time have begun, to these groups.
    Escalated(IntentId, LogTime, Vec<String>),
    /// Nobody can approve a held intent, or somebody new can.
    Announced(Announcement),
    /// The names in the data of a held intent stand for other people, and its decision stays.
    /// Further leaves name those people.
    ApproversReplaced(IntentId, Box<ApprovalState>),
    /// A session began; the principal is as the provider says now.
    SignedIn(Box<AgentRow>, KeyRow),
    /// It was ended by its principal.
    SignedOut(Box<AgentRow>, KeyId),
    /// See [`AccessEvent`].
    Access(AccessEvent),
    /// Rows of what has ended are deleted. No leaf.
    Forgotten(Vec<Vec<u8>>),
}

/// What people do to groups, standing approvals and delegations.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GrantEvent {
    /// An admin has set or removed a group.
    GroupChanged(ChangeGroup, Actor),
    /// A standing approval was created; its first approval follows.
    StandingCreated(StandingRow, Actor),
    /// A person has approved it, with this key.
    StandingApproved(StandingRow, Actor, KeyId),
    /// It was revoked.
    StandingRevoked(StandingRow, Actor),
    /// A delegation was created.
    DelegationCreated(DelegationRow, Actor),
    /// It was revoked.
    DelegationRevoked(DelegationRow, Actor),
}

/// Who did it, and why.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Actor {
    pub(crate) id: AgentId,
    pub(crate) name: String,
    pub(crate) reason: Option<SaltedReason>,
}

impl Actor {
    pub(crate) fn of(person: &AgentRow, reason: Option<&SaltedReason>) -> Self {
        Self { id: person.id, name: person.name.clone(), reason: reason.cloned() }
    }
}

/// See [`crate::forms::audit::LeafBody::People`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum LeafPeople {
    /// A group as it is now.
    #[n(0)]
    GroupSet(#[n(0)] GroupRow),
    /// The name of a group that was removed.
    #[n(1)]
    GroupRemoved(#[n(0)] String),
    /// A standing approval was created.
    #[n(2)]
    StandingCreated {
        /// Which.
        #[n(0)]
        id: StandingId,
        /// The intent that people saw.
        #[n(1)]
        like: IntentId,
        /// How much it covers.
        #[n(2)]
        limits: StandingLimits,
        /// The approvals that it needs.
        #[n(3)]
        required: u32,
        /// Commitment to the reason.
        #[n(4)]
        reason: Option<Digest>,
        /// Whether it is bound to the run of `like`; from feature level 17 on.
        #[n(5)]
        is_for_run: Option<bool>,
    },
    /// It has bounds: a commitment to their text, and the limit of its total.
    #[n(20)]
    StandingBounded(#[n(0)] StandingId, #[n(1)] Option<Digest>, #[n(2)] Option<Quantity>),
    /// It has this many approvals now, the last of them given with this key. Its origin is known
    /// from feature level 11 on.
    #[n(3)]
    StandingApproved(#[n(0)] StandingId, #[n(1)] u32, #[n(2)] KeyId, #[n(3)] Option<VoteOrigin>),
    /// It was revoked; a commitment to the reason.
    #[n(4)]
    StandingRevoked(#[n(0)] StandingId, #[n(1)] Option<Digest>),
    /// It has allowed the leaf's intent: which use that is, from 1, the intent's records, and from
    /// feature level 16 on the approvals that the intent's own rule requires.
    #[n(5)]
    StandingApplied(#[n(0)] StandingId, #[n(1)] u64, #[n(2)] u64, #[n(3)] Option<u32>),
    /// The leaf's actor has delegated, or has arranged a delegation for somebody else.
    #[n(6)]
    DelegationCreated {
        /// Which.
        #[n(0)]
        id: DelegationId,
        /// To whom.
        #[n(1)]
        to: AgentId,
        /// For which resources.
        #[n(2)]
        resources: Vec<String>,
        /// When it ends.
        #[n(3)]
        until: LogTime,
        /// Commitment to the reason.
        #[n(4)]
        reason: Option<Digest>,
        /// When it begins, if not at once.
        #[n(5)]
        starts_at: Option<LogTime>,
        /// The delegator, if that is not the actor.
        #[n(6)]
        from: Option<AgentId>,
    },
    /// It was revoked; a commitment to the reason.
    #[n(7)]
    DelegationRevoked(#[n(0)] DelegationId, #[n(1)] Option<Digest>),
    /// The next approval is given under it, in the place of this principal.
    #[n(8)]
    DelegationUsed(#[n(0)] DelegationId, #[n(1)] AgentId),
    /// The next decision came from Slack.
    #[n(9)]
    SlackUsed,
    /// Members of these groups may approve too.
    #[n(10)]
    Escalated(#[n(0)] Vec<String>),
    /// The leaf's actor has signed in.
    #[n(11)]
    SignedIn {
        /// The session.
        #[n(0)]
        key: KeyId,
        /// When it ends.
        #[n(1)]
        expires_at: Option<LogTime>,
        /// The role that the claims map to.
        #[n(2)]
        role: Role,
        /// The groups at the provider.
        #[n(3)]
        groups: Vec<String>,
    },
    /// The session was ended.
    #[n(12)]
    SignedOut(#[n(0)] KeyId),
    /// See [`LeafAccess`]; from feature level 11 on.
    #[n(21)]
    Access(#[n(0)] LeafAccess),
    /// Data requires an approval of these people for the leaf's intent; from feature level 17 on.
    #[n(22)]
    ApproversNamed(#[n(0)] LeafApprovers),
    /// Nobody can approve the leaf's intent; from feature level 18 on.
    #[n(30)]
    NobodyCanApprove(#[n(0)] Impasse),
    /// People who could not approve it before are asked; from feature level 18 on.
    #[n(31)]
    AskedAgain,
    /// The leaf's intent has other approvers from data, and this approval digest. The votes that
    /// were not voided still count. From feature level 18 on.
    #[n(35)]
    ApproversReplaced(#[n(0)] Digest),
}

impl LeafPeople {
    pub(crate) const STANDING_APPLIED: &str = "standing_approval_applied";

    /// See [`crate::forms::audit::LeafBody::kind`].
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::GroupSet(_) => "group_set",
            Self::GroupRemoved(_) => "group_removed",
            Self::StandingCreated { .. } => "standing_approval_created",
            Self::StandingBounded(..) => "standing_approval_bounded",
            Self::StandingApproved(..) => "standing_approval_approved",
            Self::StandingRevoked(..) => "standing_approval_revoked",
            Self::StandingApplied(..) => Self::STANDING_APPLIED,
            Self::DelegationCreated { .. } => "delegation_created",
            Self::DelegationRevoked(..) => "delegation_revoked",
            Self::DelegationUsed(..) => "delegation_used",
            Self::SlackUsed => "slack_button_used",
            Self::Escalated(_) => "approval_escalated",
            Self::SignedIn { .. } => "signed_in",
            Self::SignedOut(_) => "signed_out",
            Self::Access(access) => access.kind(),
            Self::ApproversNamed(_) => "approvers_named",
            Self::NobodyCanApprove(_) => "approval_impossible",
            Self::ApproversReplaced(_) => "approvers_replaced",
            Self::AskedAgain => "approval_requested_again",
        }
    }
}

/// See [`LeafPeople::ApproversNamed`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LeafApprovers {
    /// How many of them must approve.
    #[n(0)]
    pub count: u32,
    /// Who they are.
    #[n(1)]
    pub approvers: NamedApprovers,
    /// From when on another group may approve in their place.
    #[n(2)]
    pub escalates_at: Option<LogTime>,
}
