//! Audit leaves about a restored cluster and about temporary namespaces. Those of temporary
//! namespaces are in the log of `default`.

use alloc::string::String;

use minicbor::{Decode, Encode};
use types::{Digest, LogIndex, LogTime, NamespaceId, NodeId, Phase};

use crate::forms::cluster::restore::CopyOf;

/// The leaves of a restore.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum LeafRestore {
    /// Another cluster continues the tree.
    #[n(0)]
    Lineage(#[n(0)] Lineage),
    /// An intent was allowed, and its outcome is unknown: a commitment to the reason.
    #[n(1)]
    OutcomeUnknown(#[n(0)] Digest),
}

/// The previous cluster, and how far its tree went in the copy.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Lineage {
    /// Its id.
    #[n(0)]
    pub cluster_id: String,
    /// Leaves of its tree.
    #[n(1)]
    pub size: u64,
    /// The root over them.
    #[n(2)]
    pub root: Digest,
    /// The last entry of its log.
    #[n(3)]
    pub last_index: LogIndex,
    /// What was copied.
    #[n(4)]
    pub from: CopyOf,
    /// Id of the new cluster.
    #[n(5)]
    pub next_cluster_id: String,
    /// The node that restored it.
    #[n(6)]
    pub node: NodeId,
    /// Commitment to who did it.
    #[n(7)]
    pub by: Digest,
    /// Commitment to the reason.
    #[n(8)]
    pub reason: Digest,
}

impl LeafRestore {
    /// The event kind as readers know it.
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Self::Lineage(_) => "lineage",
            Self::OutcomeUnknown(_) => "execution_in_doubt",
        }
    }

    /// The phase that its intent enters, if it changes that.
    pub(crate) fn phase(&self) -> Option<Phase> {
        match self {
            Self::Lineage(_) => None,
            Self::OutcomeUnknown(_) => Some(Phase::InDoubt),
        }
    }
}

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
