//! The commands, events, rows and audit leaves of refused sign-ins and logouts.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{AgentId, AgentStatus, Digest, KeyId, LogTime, Salt};

use crate::forms::access::actions::{RecentActions, RefusedAction};
use crate::forms::access::disclosures::{Disclosed, Disclosure, RecentDisclosures};
use crate::forms::access::principals::{AgentRow, KeyRow};
use crate::forms::audit::body::LeafBody;
use crate::forms::people::commands::SaltedReason;
use crate::forms::people::rows::Identity;

/// See [`crate::forms::Command::ChangeAccess`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum ChangeAccess {
    /// The node has refused somebody whose token it verified.
    #[n(0)]
    Refused(#[n(0)] RefusedSignIn),
    /// The node has verified a logout token.
    #[n(1)]
    LoggedOut(#[n(0)] Logout),
    /// An admin erases the names in the refused sign-ins with these sequence numbers.
    #[n(2)]
    Redact(#[n(0)] Vec<u64>, #[n(1)] SaltedReason),
    /// The node has refused a request; from feature level 13 on.
    #[n(3)]
    ActionRefused(#[n(0)] RefusedAction),
    /// The node is about to answer a read that is recorded; from feature level 16 on.
    #[n(4)]
    Disclosed(#[n(0)] Disclosure),
}

/// A sign-in that the provider completed and the gate refused.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RefusedSignIn {
    /// The issuer, the subject, and when the token was issued.
    #[n(0)]
    pub identity: Identity,
    /// The name in the claims.
    #[n(1)]
    pub name: String,
    /// Why it was refused.
    #[n(2)]
    pub cause: RefusalCause,
    /// The salt of the commitment to the name and the subject.
    #[n(3)]
    pub salt: Salt,
    /// The same person's principals with API keys, which are suspended if the person is; from
    /// feature level 12 on.
    #[n(4)]
    pub key_holders: Option<Vec<AgentId>>,
}

/// Why a sign-in was refused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum RefusalCause {
    /// The provider sent all its claims, and no rule gives them a role.
    #[n(0)]
    NoRole,
    /// The claims are incomplete or cannot be used, so they do not show that the person has left.
    #[n(1)]
    UnusableClaims,
    /// The principal is suspended or revoked.
    #[n(2)]
    Inactive,
}

impl RefusalCause {
    /// Its name in the audit log.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::NoRole => "no_role",
            Self::UnusableClaims => "unusable_claims",
            Self::Inactive => "inactive",
        }
    }
}

/// What a logout token ends (OpenID Connect Back-Channel Logout 1.0).
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Logout {
    /// Whose sessions.
    #[n(0)]
    pub agent: AgentId,
    /// Which of them, by [`KeyRow::provider_session`]; without it, all.
    #[n(1)]
    pub provider_session: Option<Digest>,
    /// The digest of the token's `jti`. A token counts once.
    #[n(2)]
    pub token: Digest,
    /// When the token expires.
    #[n(3)]
    pub expires_at: LogTime,
}

/// The refused sign-ins that a namespace has recorded in its current window.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RecentRefusals {
    /// When the window began.
    #[n(0)]
    pub(crate) since: LogTime,
    /// For each refusal, a digest of its issuer, subject and cause.
    #[n(1)]
    pub(crate) seen: Vec<Digest>,
}

/// See [`crate::forms::people::PeopleEvent::Access`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AccessEvent {
    /// A principal is stored as it is now, with the sessions that have ended. No leaf.
    Updated(Box<AgentRow>, Vec<KeyRow>),
    /// A person was suspended or resumed because of what the provider says.
    FollowedProvider(AgentId, AgentStatus),
    /// A sign-in was refused, perhaps that of a known principal.
    Refused(Box<RefusedSignIn>, Option<AgentId>, RecentRefusals),
    /// The provider has ended these sessions of the principal with this id and name.
    LoggedOut(AgentId, String, Vec<KeyRow>),
    /// The admin with this id and name has erased the names in these entries.
    Redacted(AgentId, String, Vec<u64>, SaltedReason),
    /// A request was refused, and counts in this window.
    ActionRefused(Box<RefusedAction>, RecentActions),
    /// Something was disclosed, and counts in this window.
    Disclosed(Disclosure, RecentDisclosures),
}

/// See [`crate::forms::people::LeafPeople::Access`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum LeafAccess {
    /// A sign-in was refused.
    #[n(0)]
    Refused {
        /// Why.
        #[n(0)]
        cause: RefusalCause,
        /// Commitment to the name and the subject.
        #[n(1)]
        who: Digest,
        /// If this refusal reached the limit: until when further ones are not recorded.
        #[n(2)]
        limited_until: Option<LogTime>,
    },
    /// The provider has ended these sessions of the leaf's actor.
    #[n(1)]
    LoggedOut(#[n(0)] Vec<KeyId>),
    /// The names in these entries were erased; a commitment to the reason.
    #[n(2)]
    Redacted(#[n(0)] Vec<u64>, #[n(1)] Digest),
    /// A request was refused. If it reached a limit: until when further refusals of its caller are
    /// not recorded.
    #[n(3)]
    ActionRefused(#[n(0)] Box<RefusedAction>, #[n(1)] Option<LogTime>),
    /// The leaf's actor read something with this key. If it reached a limit: until when their
    /// further reads of its kind are not recorded.
    #[n(4)]
    Disclosed(#[n(0)] Disclosed, #[n(1)] KeyId, #[n(2)] Option<LogTime>),
}

impl LeafAccess {
    /// The kind of [`LeafAccess::Refused`].
    pub(crate) const REFUSED: &str = "sign_in_refused";

    /// See [`crate::forms::audit::LeafBody::kind`].
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::Refused { .. } => Self::REFUSED,
            Self::LoggedOut(_) => "signed_out_by_provider",
            Self::Redacted(..) => "sign_in_refusals_redacted",
            Self::ActionRefused(..) => LeafBody::ACTION_REFUSED,
            Self::Disclosed(what, ..) => what.kind(),
        }
    }
}
