//! Audit leaves about temporary namespaces. They are in the log of `default`, which outlasts them.

use alloc::string::String;

use minicbor::{Decode, Encode};
use types::{LogTime, NamespaceId};

/// A temporary namespace was created, or removed.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LeafTemporary {
    /// Its number, which is never used again.
    #[n(0)]
    pub id: NamespaceId,
    /// Its name.
    #[n(1)]
    pub name: String,
    /// When it expires; `None` in the leaf of its removal.
    #[n(2)]
    pub expires_at: Option<LogTime>,
}
