//! The commands, events and rows of namespaces.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{AgentId, Digest, KeyId, LogTime, NamespaceId};

use crate::forms::access::principals::{AgentRow, KeyRow};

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

/// See [`crate::forms::Command::CreateNamespace`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CreateNamespace {
    /// Its name.
    #[n(0)]
    pub name: String,
    /// Its first admin.
    #[n(1)]
    pub admin: FirstKey,
}

/// See [`crate::forms::Command::CreateTemporaryNamespace`].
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

/// See [`crate::forms::Event::Namespace`].
#[derive(Debug, Clone, PartialEq)]
pub enum NamespaceEvent {
    /// A namespace was created. A temporary one has a second leaf, in `default`.
    Created {
        /// It.
        row: NamespaceRow,
        /// Its first admin.
        admin: Box<AgentRow>,
        /// The admin's key.
        key: Box<KeyRow>,
        /// By whom.
        by: AgentId,
    },
    /// A temporary namespace accepts no more commands, and its rows will be deleted.
    Removed {
        /// Which.
        id: NamespaceId,
        /// By whom, or by its expiry.
        by: Option<AgentId>,
    },
    /// The next rows of a removed namespace are deleted. No leaf.
    Emptied(NamespaceId),
}

/// A namespace.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct NamespaceRow {
    /// Its number.
    #[n(0)]
    pub id: NamespaceId,
    /// Its name.
    #[n(1)]
    pub name: String,
    /// When it was created.
    #[n(2)]
    pub created_at: LogTime,
    /// When a temporary one is removed at the latest.
    #[n(6)]
    pub expires_at: Option<LogTime>,
    /// Set once it was removed, until its rows are deleted. Queries skip it then.
    #[n(7)]
    pub removal: Option<Removal>,
}

/// What is still to be deleted of a removed namespace.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Removal {
    /// The API keys of the principals after this one, and then all rows.
    #[n(0)]
    Keys(#[n(0)] Option<AgentId>),
    /// Its rows before this key.
    #[n(1)]
    Rows(#[cbor(n(0), with = "minicbor::bytes")] Vec<u8>),
}
