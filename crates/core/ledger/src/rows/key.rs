//! The durable row of an API key or a session.

use minicbor::{Decode, Encode};
use types::{AgentId, Digest, KeyId, LogTime, NamespaceId};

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
