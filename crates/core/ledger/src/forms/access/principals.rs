//! The commands, events and rows of principals and their keys.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{AgentId, AgentStatus, Digest, KeyId, LogTime, NamespaceId, Role};

use crate::forms::cluster::namespaces::FirstKey;
use crate::forms::intents::votes::{Vote, is_zero};
use crate::forms::people::rows::{Identity, SuspendedBy};

/// See [`crate::forms::Command::RegisterAgent`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RegisterAgent {
    /// Id, name, key.
    #[n(0)]
    pub first: FirstKey,
    /// Its owner.
    #[n(1)]
    pub owner: Option<String>,
    /// What it runs on.
    #[n(2)]
    pub framework: Option<String>,
    /// Any word; `standard` if none was given.
    #[n(3)]
    pub risk_tier: String,
    /// Its role.
    #[n(4)]
    pub role: Role,
    /// Policies it may name; empty means all.
    #[n(5)]
    pub allowed_policies: Vec<String>,
    /// Destinations it may name; empty means all.
    #[n(6)]
    pub allowed_destinations: Vec<String>,
    /// Canonical JSON text.
    #[n(7)]
    pub metadata: Option<String>,
    /// Open registration: no credential, role `agent` only, and only while the cluster's
    /// configuration allows it.
    #[n(8)]
    pub open: bool,
    /// See [`crate::forms::access::AgentRow::verifies_users`].
    #[n(9)]
    pub verifies_users: Option<bool>,
}

/// See [`crate::forms::Command::SetAgentStatus`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SetAgentStatus {
    /// Whom.
    #[n(0)]
    pub agent: AgentId,
    /// To what.
    #[n(1)]
    pub status: AgentStatus,
}

/// See [`crate::forms::Command::RotateKey`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RotateKey {
    /// Whose.
    #[n(0)]
    pub agent: AgentId,
    /// Id of the new key.
    #[n(1)]
    pub key: KeyId,
    /// SHA-256 of the new key.
    #[n(2)]
    pub key_hash: Digest,
    /// How long the older keys stay valid, in milliseconds.
    #[n(3)]
    pub overlap_ms: u64,
}

/// See [`crate::forms::Command::SetRole`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SetRole {
    /// Whose.
    #[n(0)]
    pub agent: AgentId,
    /// The new role.
    #[n(1)]
    pub role: Role,
}

/// What happens to a principal.
#[derive(Debug, Clone, PartialEq)]
pub enum AgentEvent {
    /// A principal was registered.
    AgentRegistered {
        /// It.
        agent: Box<AgentRow>,
        /// Its first key.
        key: KeyRow,
        /// By whom; `None` for open registration.
        by: Option<AgentId>,
    },
    /// A principal was suspended, resumed or revoked.
    AgentStatusChanged {
        /// Which.
        agent: AgentId,
        /// What it is now.
        status: AgentStatus,
        /// By whom.
        by: AgentId,
    },
    /// A principal got another role.
    RoleChanged {
        /// Which.
        agent: AgentId,
        /// The new role.
        role: Role,
        /// By whom.
        by: AgentId,
    },
}

/// A principal got a new key.
#[derive(Debug, Clone, PartialEq)]
pub struct KeyRotated {
    /// The new key.
    pub key: KeyRow,
    /// Keys that end, and when.
    pub ending: Vec<KeyId>,
    /// When they end.
    pub ends_at: LogTime,
    /// By whom.
    pub by: AgentId,
}

/// A principal.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AgentRow {
    /// Its id.
    #[n(0)]
    pub id: AgentId,
    /// Its name; not unique.
    #[n(1)]
    pub name: String,
    /// Its owner.
    #[n(2)]
    pub owner: Option<String>,
    /// What it runs on.
    #[n(3)]
    pub framework: Option<String>,
    /// Any word.
    #[n(4)]
    pub risk_tier: String,
    /// What it may do.
    #[n(5)]
    pub role: Role,
    /// Whether it is active, suspended or revoked.
    #[n(6)]
    pub status: AgentStatus,
    /// Empty means all.
    #[n(7)]
    pub allowed_policies: Vec<String>,
    /// Empty means all.
    #[n(8)]
    pub allowed_destinations: Vec<String>,
    /// Canonical JSON text.
    #[n(9)]
    pub metadata: Option<String>,
    /// When it was registered.
    #[n(10)]
    pub created_at: LogTime,
    /// Its keys, oldest first; expired ones are dropped at rotation.
    #[n(11)]
    pub keys: Vec<KeyId>,
    /// How often its status or role was changed; counted from feature level 2 on.
    #[cbor(n(12), skip_if = "is_zero")]
    pub changes: u32,
    /// Who it is at the identity provider, if it signs in there; its keys are sessions then.
    #[n(13)]
    pub identity: Option<Box<Identity>>,
    /// Who suspended it; known from feature level 11 on. Otherwise only an admin resumes it.
    #[n(14)]
    pub suspended_by: Option<SuspendedBy>,
    /// Present if it may mark `on_behalf_of` as verified; from feature level 14 on.
    #[n(15)]
    pub verifies_users: Option<bool>,
}

impl AgentRow {
    /// Its vote with this key, for itself.
    pub(crate) fn vote(&self, credential: KeyId, at: LogTime) -> Vote {
        let Self { id: agent, name, owner, changes, .. } = self;
        let (agent, name, owner, changes) = (*agent, name.clone(), owner.clone(), *changes);
        Vote {
            agent,
            name,
            credential,
            owner,
            at,
            factor: None,
            changes,
            delegated: None,
            origin: None,
        }
    }

    /// Whether it is an active admin of its namespace.
    #[must_use]
    pub fn is_active_admin(&self) -> bool {
        self.role.may_administer() && self.status == AgentStatus::Active
    }

    /// Whether it is an active reviewer or admin.
    #[must_use]
    pub fn may_decide(&self) -> bool {
        self.role.may_decide() && self.status == AgentStatus::Active
    }

    /// Whether a token with a role begins a session. After the provider took the role away, only a
    /// later token does. Times have whole seconds, so a bearer token of the same second may be
    /// older, whereas a sign-in in the browser has just happened.
    #[must_use]
    pub fn may_sign_in(&self, token: &Identity, is_bearer: bool) -> bool {
        if self.suspended_by != Some(SuspendedBy::Provider) {
            return self.status == AgentStatus::Active;
        }
        let refused_at = self.identity.as_ref().and_then(|known| known.issued_at);
        token.issued_at > refused_at || (token.issued_at == refused_at && !is_bearer)
    }
}

/// An API key. The key itself is never stored.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct KeyRow {
    /// Its id.
    #[n(0)]
    pub id: KeyId,
    /// Where it is valid.
    #[n(1)]
    pub namespace: NamespaceId,
    /// Whose it is.
    #[n(2)]
    pub agent: AgentId,
    /// SHA-256 of the key.
    #[n(3)]
    pub hash: Digest,
    /// When it was created.
    #[n(4)]
    pub created_at: LogTime,
    /// When it expires.
    #[n(5)]
    pub expires_at: Option<LogTime>,
    /// Who created it, if not its principal; known from feature level 2 on.
    #[n(6)]
    pub made_by: Option<AgentId>,
    /// Who created the key with which it was created, or the one before that, if not its principal:
    /// they may have used it. Known from feature level 3 on.
    #[n(7)]
    pub through: Option<AgentId>,
    /// The digest of the identity provider's `sid`, by which its logout tokens name this session.
    #[n(8)]
    pub provider_session: Option<Digest>,
    /// When a session that was ended early would have expired. Its row stays until then, so that
    /// its access token cannot begin another session.
    #[n(9)]
    pub kept_until: Option<LogTime>,
}

impl KeyRow {
    /// Who has created it, or a key that it was created with, and so may have a copy.
    pub fn makers(&self) -> impl Iterator<Item = AgentId> + use<> {
        [self.made_by, self.through].into_iter().flatten()
    }
}
