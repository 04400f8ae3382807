//! Events of the cluster itself.

use alloc::boxed::Box;
use alloc::string::String;

use types::{AgentId, LogTime, NodeId};

use crate::command::cluster::{ClusterChange, NewNode};
use crate::rows::{AgentRow, KeyRow};

/// What happens to the nodes of the cluster, and to its feature level.
#[derive(Debug, Clone, PartialEq)]
pub enum ClusterEvent {
    /// Commands of a newer level are accepted.
    FeatureLevelRaised {
        /// The level in force now.
        level: u32,
        /// By whom.
        by: AgentId,
    },
    /// A node was admitted.
    NodeAdmitted {
        /// Its id, and that of its data.
        node: NewNode,
    },
    /// A node was removed from the cluster, and its id is never used again.
    NodeRemoved {
        /// Which.
        node: NodeId,
        /// By whom.
        by: AgentId,
    },
    /// A change of voters or of the leader was requested, or a backup.
    ClusterChangeRequested {
        /// What was asked for.
        change: ClusterChange,
        /// Of which node; `None` lets the cluster choose.
        node: Option<NodeId>,
        /// By whom.
        by: AgentId,
    },
    /// A join token was issued.
    JoinTokenIssued {
        /// When it expires.
        expires_at: LogTime,
        /// By whom.
        by: AgentId,
    },
}

/// The cluster got its id and its first admin.
#[derive(Debug, Clone, PartialEq)]
pub struct Bootstrapped {
    /// 32 hex digits.
    pub cluster_id: String,
    /// The first admin.
    pub admin: Box<AgentRow>,
    /// Its key.
    pub key: KeyRow,
    /// The node that created the cluster.
    pub node: Option<NewNode>,
    /// Its feature level.
    pub level: u32,
}
