//! The cluster and changes to it.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::enums::NodeRole;

/// The state of the cluster, as seen by the node that answered.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Cluster {
    /// The id of the cluster.
    pub cluster_id: String,
    /// `production`, `standby` for a restored copy that has not taken over, `rehearsal`, or
    /// `replaced` if another cluster has taken over. It is absent if the node does not know.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mode: Option<String>,
    /// The id of the node that answered.
    pub node_id: u64,
    /// The id of the leader, if one is known.
    #[schema(required)]
    pub leader_id: Option<u64>,
    /// The current Raft term.
    pub term: u64,
    /// The index of the last committed entry.
    pub committed_index: u64,
    /// The index of the last entry that the node has applied.
    pub applied_index: u64,
    /// Whether a change of membership is in progress.
    pub changing: bool,
    /// The set of timeouts that the cluster uses, such as `lan`.
    pub profile: String,
    /// The certificates of this node.
    #[serde(default)]
    #[schema(required)]
    pub certificates: Vec<Certificate>,
    /// The members of the cluster.
    pub nodes: Vec<Node>,
    /// The most recent transfer of leadership away from this node.
    #[schema(required)]
    pub lead_given_away: Option<LeaderTransfer>,
    /// Problems that need an operator's attention.
    pub warnings: Vec<ClusterWarning>,
    /// The active feature level.
    #[schema(required)]
    pub feature_level: Option<u32>,
    /// The continuous backup. It is absent if the node is not configured for one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backup: Option<ContinuousBackup>,
    /// The archive. It is absent until something has been archived.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive: Option<ArchiveStatus>,
}

/// The state of the archive.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ArchiveStatus {
    /// The start of the live period. Finished intents from before it may be archived.
    #[schema(format = DateTime)]
    pub live_since: String,
    /// The number of audit entries in the archive.
    pub sealed_leaves: u64,
    /// The number of segments that wait to be rewritten, for example after a redaction. At most
    /// 4,000 are counted.
    pub stale_segments: usize,
}

/// The state of the continuous backup.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ContinuousBackup {
    /// How many seconds of history a restore would lose. It is null until the node knows of a
    /// complete backup.
    #[schema(required)]
    pub age_seconds: Option<u64>,
}

/// A node of the cluster. The measured values are null if the node does not respond.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Node {
    /// The id of the node.
    pub id: u64,
    /// Either `voter` or `learner`.
    #[schema(value_type = String)]
    pub role: NodeRole,
    /// The node's region.
    pub region: String,
    /// The node's priority for leadership.
    pub priority: u32,
    /// The address of the node's HTTP API.
    pub http: String,
    /// The address at which other nodes reach this node.
    pub peer: String,
    /// The index of the last log entry that the leader knows is replicated to the node.
    #[schema(required)]
    pub matched_index: Option<u64>,
    /// Whether the node works and is up to date.
    #[schema(required)]
    pub healthy: Option<bool>,
    /// Whether the node is still catching up with the leader.
    #[schema(required)]
    pub behind: Option<bool>,
    /// The index of the last entry that the node has applied.
    #[schema(required)]
    pub applied_index: Option<u64>,
    /// The number of log entries that the node has not applied yet.
    #[schema(required)]
    pub lag: Option<u64>,
    /// The round-trip time to the node, in microseconds.
    #[schema(required)]
    pub round_trip_us: Option<u64>,
    /// The offset of the node's clock, in microseconds.
    #[schema(required)]
    pub clock_offset_us: Option<i64>,
    /// The free space on the node's disk, in bytes.
    #[schema(required)]
    pub disk_free_bytes: Option<u64>,
    /// The size of the node's disk, in bytes.
    #[schema(required)]
    pub disk_size_bytes: Option<u64>,
    /// Whether the node has reached the limit set by `disk_reserve_bytes` or `disk_quota_bytes`.
    #[schema(required)]
    pub disk_full: Option<bool>,
    /// Whether the disk is slow.
    #[schema(required)]
    pub disk_slow: Option<bool>,
    /// How long a sync to the disk takes, in microseconds.
    #[schema(required)]
    pub sync_us: Option<u64>,
    /// The set of timeouts that the cluster uses, such as `lan`.
    #[schema(required)]
    pub profile: Option<String>,
    /// The highest feature level that the node's software supports.
    #[schema(required)]
    pub feature_level: Option<u32>,
    /// The version of the node's software.
    #[schema(required)]
    pub version: Option<String>,
}

/// A certificate that a node uses.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Certificate {
    /// What the certificate is for.
    pub name: String,
    /// When the certificate expires.
    #[schema(format = DateTime)]
    pub expires_at: String,
}

/// A transfer of leadership.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LeaderTransfer {
    /// The cause of the transfer.
    pub why: String,
    /// The id of the chosen successor.
    #[schema(required)]
    pub to: Option<u64>,
    /// The number of seconds since the transfer.
    pub seconds_ago: u64,
}

/// A problem in the cluster.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ClusterWarning {
    /// A stable name for the problem.
    pub code: String,
    /// Either `warning` or `info`.
    pub level: String,
    /// The id of the node.
    #[schema(required)]
    pub node: Option<u64>,
    /// A human-readable explanation.
    pub message: String,
}

/// The addresses at which clients can reach the cluster.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct NodeList {
    /// The id of the node that answered.
    pub node_id: u64,
    /// The members of the cluster.
    pub nodes: Vec<NodeAddress>,
    /// The id of the leader, if this node knows it.
    #[serde(default)]
    pub leader_id: Option<u64>,
}

/// The address of a node.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct NodeAddress {
    /// The id of the node.
    pub id: u64,
    /// The address of the node's HTTP API.
    pub http: String,
}

/// The node to promote, demote or remove.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct NodeRequest {
    /// The id of the node.
    pub node: u64,
}

/// A request to transfer leadership to another node.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct TransferLeaderRequest {
    /// The id of the new leader. By default the cluster chooses one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node: Option<u64>,
}

/// An operator's confirmation that the voters' clocks are right.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ConfirmTimeRequest {
    /// The present time. It must be within five minutes of the clocks of most voters.
    #[schema(format = DateTime)]
    pub time: String,
}

/// A completed change of the cluster.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ClusterChanged {
    /// The name of the change.
    pub change: String,
    /// The id of the node.
    #[schema(required)]
    pub node: Option<u64>,
    /// The id of the leader, if one is known.
    #[schema(required)]
    pub leader_id: Option<u64>,
    /// The index of the entry in the replicated log.
    pub index: u64,
}

/// A request to raise the feature level.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RaiseLevelRequest {
    /// The new level. The default is the highest that every node supports.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub level: Option<u32>,
}

/// The feature level after it was raised.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RaisedLevel {
    /// Always `raise_level`.
    pub change: String,
    /// The active feature level.
    pub feature_level: u32,
    /// The index of the entry in the replicated log.
    pub index: u64,
}

/// A request for a join token.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct JoinTokenRequest {
    /// How long the token is valid.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub valid_seconds: Option<u64>,
}

/// A token with which a node joins the cluster.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct JoinToken {
    /// The secret token.
    pub token: String,
    /// When the token expires.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// The id of the cluster.
    pub cluster_id: String,
    /// The index of the entry in the replicated log.
    pub index: u64,
}

/// A backup on the disk of one node.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Backup {
    /// The path of the backup on the node that wrote it.
    pub path: String,
    /// The id of the node that answered.
    pub node_id: u64,
    /// The index of the last entry in the backup.
    pub index: u64,
    /// The digest of the replicated state in the backup.
    pub state_hash: String,
    /// The number of entries in the audit log.
    pub tree_size: u64,
    /// The root hash of the audit tree.
    pub tree_root: String,
    /// The latest signed checkpoint of the audit log.
    #[schema(required)]
    pub checkpoint: Option<String>,
}
