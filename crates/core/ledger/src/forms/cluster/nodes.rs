//! The commands, events and rows of the cluster and its nodes.

use alloc::boxed::Box;
use alloc::string::String;

use minicbor::{Decode, Encode};
use types::{AgentId, LogTime, NodeId};

use crate::forms::access::principals::{AgentRow, KeyRow};
use crate::forms::cluster::namespaces::FirstKey;
use crate::forms::cluster::restore::Successor;

/// See [`crate::forms::Command::Bootstrap`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Bootstrap {
    /// Generated at initialisation, 32 hex digits.
    #[n(0)]
    pub cluster_id: String,
    /// The first admin of the `default` namespace.
    #[n(1)]
    pub admin: FirstKey,
    /// The node that created the cluster: it needs no admission.
    #[n(2)]
    pub node: Option<NewNode>,
    /// The feature level to begin with; the first one without it.
    #[n(3)]
    pub level: Option<u32>,
}

/// See [`crate::forms::Command::ChangeCluster`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum ChangeCluster {
    /// The leader admits a node with a join token; no API key authorises it.
    #[n(0)]
    Admit(#[n(0)] NewNode),
    /// Promotes a learner to voter.
    #[n(1)]
    Promote(#[n(0)] NodeId),
    /// Demotes a voter to learner.
    #[n(2)]
    Demote(#[n(0)] NodeId),
    /// Removes a member permanently.
    #[n(3)]
    Remove(#[n(0)] NodeId),
    /// Transfers leadership to this voter, or to the best one.
    #[n(4)]
    TransferLeader(#[n(0)] Option<NodeId>),
    /// Issues a join token.
    #[n(5)]
    IssueJoinToken {
        /// Its validity in milliseconds; at most `JOIN_TOKEN_MS_MAX`.
        #[n(0)]
        valid_ms: u64,
    },
    /// Makes a node write a backup: a complete copy.
    #[n(6)]
    BackUp(#[n(0)] NodeId),
    /// Makes every node encrypt its data with new keys; from feature level 15 on.
    #[n(7)]
    RotateStorageKeys,
    /// Moves log time forward to this time; from feature level 16 on.
    #[n(8)]
    ConfirmTime(#[n(0)] LogTime),
    /// Ends the precaution after a restore; from feature level 16 on.
    #[n(9)]
    EndPrecaution,
}

/// A joining node, and the data directory that it will keep.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct NewNode {
    /// Its id.
    #[n(0)]
    pub id: NodeId,
    /// Generated with its data directory.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub incarnation: [u8; 16],
}

/// A request of an operator that the ledger only records.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum ClusterChange {
    /// Promotes a learner to voter.
    #[n(0)]
    Promote,
    /// Demotes a voter to learner.
    #[n(1)]
    Demote,
    /// Transfers leadership to another voter.
    #[n(2)]
    TransferLeader,
    /// Makes a node write a backup.
    #[n(3)]
    BackUp,
    /// Makes every node encrypt its data with new keys.
    #[n(4)]
    RotateStorageKeys,
    /// Moves log time forward.
    #[n(5)]
    ConfirmTime,
    /// Creates an admin for someone with access to a node.
    #[n(6)]
    RecoverAdmin,
    /// Ends the precaution after a restore.
    #[n(7)]
    EndPrecaution,
}

impl ClusterChange {
    /// The name used on the wire.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Promote => "promote",
            Self::Demote => "demote",
            Self::TransferLeader => "transfer_leader",
            Self::BackUp => "back_up",
            Self::RotateStorageKeys => "rotate_storage_keys",
            Self::ConfirmTime => "confirm_time",
            Self::RecoverAdmin => "recover_admin",
            Self::EndPrecaution => "end_precaution",
        }
    }
}

/// What happens to the nodes of the cluster, and to its feature level.
#[derive(Debug, Clone, PartialEq)]
pub enum ClusterEvent {
    /// Commands of a newer level are accepted.
    FeatureLevelRaised {
        /// The level in force now.
        level: u32,
        /// By whom; `None` if the cluster raised it by itself.
        by: Option<AgentId>,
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
    /// Another cluster has replaced this one. The freeze that follows has the audit entry.
    Replaced(Successor),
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

/// The cluster's own row.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ClusterRow {
    /// 32 hex digits.
    #[n(0)]
    pub id: String,
    /// When it was created.
    #[n(1)]
    pub created_at: LogTime,
    /// Up to then things may have been done that this state lacks, since it was restored from a
    /// copy, or was replaced until then.
    #[n(2)]
    pub unknown_until: Option<LogTime>,
    /// Whether an operator has ended the precaution after that restore.
    #[cbor(n(3), skip_if = "types::codec::is_false")]
    pub has_ended_precaution: bool,
    /// When it last took over, if that was at feature level 18 or higher.
    #[n(4)]
    pub took_over_at: Option<LogTime>,
    /// The cluster that has replaced it, until it takes over again.
    #[n(5)]
    pub successor: Option<Successor>,
}

impl ClusterRow {
    /// The row of a cluster that was not restored.
    #[must_use]
    pub fn new(id: String, created_at: LogTime) -> Self {
        Self {
            id,
            created_at,
            unknown_until: None,
            has_ended_precaution: false,
            took_over_at: None,
            successor: None,
        }
    }
}

/// A node that belongs to the cluster, or did.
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
