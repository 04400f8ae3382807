//! Commands about members of the cluster.

use minicbor::{Decode, Encode};
use types::{LogTime, NodeId};

/// See [`crate::Command::ChangeCluster`].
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
