//! Freezes, which stop allowed intents from running.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A request for a freeze, which pauses the execution of matching intents.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct FreezeRequest {
    /// One of `all`, `namespace`, `agent`, `resource`, `destination` or `environment`.
    pub scope: String,
    /// The agent, resource, destination or environment to freeze.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub r#match: Option<String>,
    /// The reason, which is recorded in the audit log.
    pub reason: String,
    /// When the freeze ends.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub until: Option<String>,
}

/// A freeze, which pauses the execution of matching intents.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Freeze {
    /// The id of the freeze.
    pub id: String,
    /// One of `all`, `namespace`, `agent`, `resource`, `destination` or `environment`.
    pub scope: String,
    /// The agent, resource, destination or environment to freeze.
    #[serde(rename = "match")]
    #[schema(required)]
    pub matches: Option<String>,
    /// The reason, which is recorded in the audit log.
    pub reason: String,
    /// The id of the principal responsible for the freeze.
    #[schema(required)]
    pub by: Option<String>,
    /// The name of the principal responsible for the freeze.
    pub by_name: String,
    /// When the freeze took effect.
    #[schema(format = DateTime)]
    pub since: String,
    /// When the freeze ends.
    #[schema(required, format = DateTime)]
    pub until: Option<String>,
    /// The index of the entry in the replicated log.
    pub index: u64,
    /// Whether the freeze has taken full effect, so that no matching intent can start.
    pub settled: bool,
    /// The number of people who must agree to end the freeze.
    pub persons_to_unfreeze: u32,
    /// The votes so far to end the freeze.
    pub votes: Vec<UnfreezeVote>,
    /// The orders that started before the freeze and have not ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub running: Option<Vec<RunningOrder>>,
    /// Whether more orders may be running than are listed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub running_more: Option<bool>,
    /// The allowed intents of the caller's namespace that run once it ends. It is present when one
    /// freeze is read, if any is waiting.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waiting: Vec<WaitingIntents>,
    /// Whether more intents may be waiting than are counted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub waiting_more: bool,
    /// Whether the freeze has ended. It is present in the response to an unfreeze request.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub ended: Option<bool>,
    /// Says that the freeze covers no known resource, and gives the nearest name. It is present
    /// only in the response that starts such a freeze.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub warning: Option<String>,
}

/// The intents of one agent and one resource that a freeze keeps from running.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct WaitingIntents {
    /// The id of the agent.
    pub agent_id: String,
    /// The name of the agent.
    pub agent_name: String,
    /// The resource.
    pub resource: String,
    /// The number of intents.
    pub intents: u64,
}

/// A request to end a freeze.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct UnfreezeRequest {
    /// The reason, which is recorded in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Lets a restored cluster take over although the old cluster has uploaded its backup lately.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub even_if_old_cluster_runs: Option<bool>,
}

/// A vote to end a freeze.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct UnfreezeVote {
    /// The id of the principal.
    pub agent_id: String,
    /// The name of the principal.
    pub name: String,
    /// When the vote was recorded.
    #[schema(format = DateTime)]
    pub at: String,
}

/// An order that is still running.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RunningOrder {
    /// The id of the execution order.
    pub execution_id: String,
    /// The id of the intent.
    pub intent_id: String,
    /// Whether the gate may continue the write once the freeze ends. It is present if it is true
    /// and one freeze is read.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub resumes: bool,
}

/// The active freezes.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct FreezeList {
    /// The freezes.
    pub freezes: Vec<Freeze>,
    /// The number of items in this response.
    pub count: usize,
}
