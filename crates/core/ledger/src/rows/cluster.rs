//! Rows of the nodes.

use minicbor::{Decode, Encode};
use types::LogTime;

/// A node that belongs to the cluster, or did. The rules for fields are those of `crate::rows`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct NodeRow {
    /// Generated with its data directory; `None` if its admission was not recorded.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub incarnation: Option<[u8; 16]>,
    /// When it was admitted.
    #[n(1)]
    pub admitted_at: Option<LogTime>,
    /// When it was removed, permanently.
    #[n(2)]
    pub removed_at: Option<LogTime>,
}
