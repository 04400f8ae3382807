//! Commands that create namespaces.

use alloc::string::String;

use minicbor::{Decode, Encode};
use types::{AgentId, Digest, KeyId};

/// A principal that comes with a namespace.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct FirstKey {
    /// Its id.
    #[n(0)]
    pub agent: AgentId,
    /// Its name.
    #[n(1)]
    pub name: String,
    /// Id of its key.
    #[n(2)]
    pub key: KeyId,
    /// SHA-256 of its key.
    #[n(3)]
    pub key_hash: Digest,
}

/// See [`crate::Command::CreateNamespace`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CreateNamespace {
    /// Its name.
    #[n(0)]
    pub name: String,
    /// Its first admin.
    #[n(1)]
    pub admin: FirstKey,
}

/// See [`crate::Command::CreateTemporaryNamespace`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CreateTemporaryNamespace {
    /// Its name.
    #[n(0)]
    pub name: String,
    /// Its first admin.
    #[n(1)]
    pub admin: FirstKey,
    /// It is removed this long after it was created.
    #[n(2)]
    pub lifetime_ms: u64,
}
