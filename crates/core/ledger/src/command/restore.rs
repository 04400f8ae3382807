//! The command with which a cluster is restored.

use alloc::string::String;

use minicbor::{Decode, Encode};
use types::{LogIndex, Salt};

use crate::command::cluster::NewNode;

/// See [`crate::Command::RestoreCluster`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RestoreCluster {
    /// Id of the new cluster, 32 hex digits.
    #[n(0)]
    pub cluster_id: String,
    /// The node that restores it.
    #[n(1)]
    pub node: NewNode,
    /// What it is restored from.
    #[n(2)]
    pub from: CopyOf,
    /// The last entry of the lost cluster's log that the copy has.
    #[n(3)]
    pub last_index: LogIndex,
    /// Who does it, in their words: no API key authorises it.
    #[n(4)]
    pub by: String,
    /// Why, in their words.
    #[n(5)]
    pub reason: String,
    /// For the commitments to both in the audit tree.
    #[n(6)]
    pub salt: Salt,
    /// Releases up to `ed34ae8` leave it out.
    #[n(7)]
    pub options: Option<RestoreOptions>,
}

/// How a restore was requested. The nodes act on it, and the ledger only stores it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct RestoreOptions {
    /// Whether the copy must never take over.
    #[n(0)]
    pub is_rehearsal: bool,
    /// The URL of the continuous backup that was restored.
    #[n(1)]
    pub backup_url: Option<String>,
}

/// The source of a restore.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum CopyOf {
    /// A backup.
    #[n(0)]
    Backup,
    /// The data of one node.
    #[n(1)]
    Node,
}

impl CopyOf {
    /// The name used on the wire.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Backup => "backup",
            Self::Node => "node",
        }
    }
}
