//! The row of a namespace.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{AgentId, LogTime, NamespaceId};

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
