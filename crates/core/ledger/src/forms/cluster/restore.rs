//! The command that restores a cluster, what a cluster knows of its restore and of its successor,
//! and the idempotency keys that outlast a restore.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use minicbor::{Decode, Encode};
use types::{Digest, LogIndex, LogTime, NamespaceId, Salt};

use crate::forms::cluster::nodes::NewNode;

/// See [`crate::forms::Command::RestoreCluster`].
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

/// The restore that created a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RestoreRow {
    /// The id of the cluster that was restored.
    #[n(0)]
    pub source_id: String,
    /// How it was requested.
    #[n(1)]
    pub options: RestoreOptions,
    /// What it has lost, if that is known.
    #[n(2)]
    pub lost: Option<LostPeriod>,
}

/// See [`crate::forms::Command::RecordSuccessor`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RecordSuccessor {
    /// What the node has found.
    #[n(0)]
    pub successor: Successor,
    /// For the commitment to the freeze's reason in the audit tree.
    #[n(1)]
    pub salt: Salt,
}

/// A cluster that has taken over from this one.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Successor {
    /// Its id.
    #[n(0)]
    pub cluster_id: String,
    /// When it took over, by its own log time.
    #[n(1)]
    pub since: LogTime,
}

/// The key under which an intent is sent to its target. A revision keeps it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct TargetKey {
    /// Digest of the namespace, the agent, the resource, the caller's key and the content.
    #[n(0)]
    pub digest: Digest,
    /// If the intent has skipped the precaution for keys: since when the target may have this one.
    #[n(1)]
    pub in_use_since: Option<LogTime>,
}

/// What a restored cluster knows of the period whose writes it lacks.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LostPeriod {
    /// No lost write is older than this.
    #[n(0)]
    pub began_at: LogTime,
    /// The version of each namespace's destinations at that time.
    #[n(1)]
    pub destinations: BTreeMap<NamespaceId, u64>,
}

impl TargetKey {
    /// The value of the `Idempotency-Key` header.
    #[must_use]
    pub fn header(&self) -> String {
        format!("key_{}", types::hex(&self.digest.0[..16]))
    }
}
