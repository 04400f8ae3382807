//! Principals, their keys, namespaces and quotas.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use crate::enums::{AgentStatus, Role};
use crate::legacy::members::LegacyAgentId;

/// A request to register a principal: an agent, a worker or a person.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RegisterRequest {
    /// The name of the principal.
    pub name: String,
    /// The role, such as `agent`, `reviewer` or `admin`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub role: Option<Role>,
    /// The person or team that is responsible for the principal.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// The framework that the agent is built with.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub framework: Option<String>,
    /// A label for the agent's risk. The default is `standard`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub risk_tier: Option<String>,
    /// The named policies that the agent may request. An empty list allows all policies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub allowed_policies: Option<Vec<String>>,
    /// The resources that the principal may use. An empty list allows all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub allowed_destinations: Option<Vec<String>>,
    /// Whether the agent may mark `on_behalf_of` as verified. Only an admin can grant this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub verifies_users: Option<bool>,
    /// Additional data that rules can read.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Object)]
    pub metadata: Option<Value>,
}

/// The properties of a principal: an agent, a worker or a person.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AgentProfile {
    /// The name of the principal.
    pub name: String,
    /// The person or team that is responsible for the principal.
    #[schema(required)]
    pub owner: Option<String>,
    /// A label for the agent's risk. The default is `standard`.
    pub risk_tier: String,
    /// The role, such as `agent`, `reviewer` or `admin`.
    #[schema(value_type = String)]
    pub role: Role,
    /// One of `active`, `suspended` or `revoked`.
    #[schema(value_type = String)]
    pub status: AgentStatus,
    /// The framework that the agent is built with.
    #[schema(required)]
    pub framework: Option<String>,
    /// The named policies that the agent may request. An empty list allows all policies.
    pub allowed_policies: Vec<String>,
    /// The resources that the principal may use. An empty list allows all.
    pub allowed_destinations: Vec<String>,
    /// Whether the agent may mark `on_behalf_of` as verified.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub verifies_users: bool,
    /// When the principal was created.
    #[schema(format = DateTime)]
    pub created_at: String,
}

/// A new principal and its key.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Registered {
    /// The id of the principal.
    pub agent_id: String,
    /// The properties of a principal: an agent, a worker or a person.
    #[serde(flatten)]
    pub profile: AgentProfile,
    /// The API key. It is shown only once, so it is null when a retry repeats this response.
    #[serde(rename = "apiKey")]
    #[schema(required)]
    pub api_key: Option<String>,
    /// The id of the key.
    #[schema(required)]
    pub key_id: Option<String>,
    /// Problems that affect the person's approvals.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The older name of `agent_id`.
    #[serde(flatten)]
    pub legacy: LegacyAgentId,
}

/// A principal in a list.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ListedAgent {
    /// The id of the principal.
    pub id: String,
    /// The properties of a principal: an agent, a worker or a person.
    #[serde(flatten)]
    pub profile: AgentProfile,
}

/// A principal with its metadata and the ids of its keys.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Agent {
    /// The id of the principal.
    pub id: String,
    /// The properties of a principal: an agent, a worker or a person.
    #[serde(flatten)]
    pub profile: AgentProfile,
    /// Additional data that rules can read.
    #[schema(value_type = Object)]
    pub metadata: Value,
    /// The name of the namespace.
    #[schema(required)]
    pub namespace: Option<String>,
    /// The ids of the principal's keys.
    pub keys: Vec<String>,
}

/// A page of principals.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AgentList {
    /// The principals, oldest first.
    pub agents: Vec<ListedAgent>,
    /// The number of items in this response.
    pub count: usize,
    /// Send this as `after` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<String>,
}

/// A new role for a principal.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RoleRequest {
    /// The role, such as `agent`, `reviewer` or `admin`.
    #[schema(value_type = String)]
    pub role: Role,
}

/// A principal after a change of its status or role.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AgentChanged {
    /// The id of the principal.
    pub agent_id: String,
    /// One of `active`, `suspended` or `revoked`.
    #[schema(value_type = String)]
    pub status: AgentStatus,
    /// The role, such as `agent`, `reviewer` or `admin`.
    #[schema(value_type = String)]
    pub role: Role,
}

/// A request for a new key.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RotateKeyRequest {
    /// How long the previous keys remain valid, in seconds. The default is 0.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub overlap_seconds: Option<u64>,
}

/// A principal's new key.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RotatedKey {
    /// The id of the principal.
    pub agent_id: String,
    /// The id of the key.
    pub key_id: String,
    /// The API key. It is shown only once, so it is null when a retry repeats this response.
    #[serde(rename = "apiKey")]
    #[schema(required)]
    pub api_key: Option<String>,
    /// How long the previous keys remain valid, in seconds. The default is 0.
    pub overlap_seconds: u64,
}

/// A new namespace.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct NamespaceRequest {
    /// The name, made of lower-case letters, digits and hyphens. It must begin with a letter.
    pub name: String,
    /// The lifetime of a temporary namespace, from `1s` to `24h`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_in: Option<String>,
}

/// A namespace, which isolates one team's data.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Namespace {
    /// The numeric id of the namespace.
    pub id: u32,
    /// The name of the namespace.
    pub name: String,
    /// When the namespace was created.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// When a temporary namespace is removed.
    #[schema(required, format = DateTime)]
    pub expires_at: Option<String>,
}

/// The namespaces that the caller may see.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct NamespaceList {
    /// The namespaces.
    pub namespaces: Vec<Namespace>,
    /// The number of items in this response.
    pub count: usize,
}

/// A new namespace and its first admin.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct NamespaceCreated {
    /// The numeric id of the namespace.
    pub id: u32,
    /// The name of the namespace.
    pub name: String,
    /// The first admin.
    pub admin: NamespaceAdmin,
}

/// The first admin of a namespace.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct NamespaceAdmin {
    /// The id of the principal.
    #[schema(required)]
    pub agent_id: Option<String>,
    /// The API key. It is shown only once, so it is null when a retry repeats this response.
    #[serde(rename = "apiKey")]
    #[schema(required)]
    pub api_key: Option<String>,
}

/// A temporary namespace that was removed.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct NamespaceRemoved {
    /// The numeric id of the namespace.
    pub id: u32,
    /// The name of the namespace.
    pub name: String,
    /// Always true.
    pub removed: bool,
}

/// A quota for one agent, owner or namespace. A request without limits removes the quota.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct QuotaRequest {
    /// The id of the agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub agent: Option<String>,
    /// The owner whose agents share the quota.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner: Option<String>,
    /// The name of the namespace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub namespace: Option<String>,
    /// The limit on requests per second.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub requests_per_second: Option<u64>,
    /// The limit on bytes sent per second.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes_per_second: Option<u64>,
    /// The limit on intents per day.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub intents_per_day: Option<u64>,
    /// The limit on bytes stored per day.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stored_bytes_per_day: Option<u64>,
}

/// The limits of an agent, an owner or a namespace. Null means no limit.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Quota {
    /// What the quota applies to: `agent`, `owner` or `namespace`.
    pub scope: String,
    /// The id of the agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub agent: Option<String>,
    /// The owner whose agents share the quota.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub owner: Option<String>,
    /// The limit on requests per second.
    #[schema(required)]
    pub requests_per_second: Option<u64>,
    /// The limit on bytes sent per second.
    #[schema(required)]
    pub bytes_per_second: Option<u64>,
    /// The limit on intents per day.
    #[schema(required)]
    pub intents_per_day: Option<u64>,
    /// The limit on bytes stored per day.
    #[schema(required)]
    pub stored_bytes_per_day: Option<u64>,
}

/// A quota and its current usage.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct QuotaUsage {
    /// The limits of an agent, an owner or a namespace. Null means no limit.
    #[serde(flatten)]
    pub quota: Quota,
    /// The number of intents submitted today, if there is a daily limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub intents_today: Option<u64>,
    /// The number of bytes stored today, if there is a daily limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub stored_bytes_today: Option<u64>,
    /// When the daily counters are reset.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    pub resets_at: Option<String>,
    /// The number of requests sent to this node in the last minute.
    pub requests_last_minute: u64,
    /// The number of bytes sent to this node in the last minute.
    pub bytes_last_minute: u64,
}

/// The quotas that apply.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct QuotaList {
    /// The quotas and their current usage.
    pub quotas: Vec<QuotaUsage>,
    /// The quotas that policy sets for every agent and owner.
    pub defaults: Vec<Quota>,
}

/// The principals that sent the most traffic to one node in the last minute.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TopAgents {
    /// The id of the node that answered.
    pub node_id: u64,
    /// The principals, busiest first.
    pub agents: Vec<TopAgent>,
}

/// The traffic of one principal in the last minute.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TopAgent {
    /// The id of the principal.
    pub id: String,
    /// The name of the principal.
    pub name: String,
    /// The person or team that is responsible for the principal.
    #[schema(required)]
    pub owner: Option<String>,
    /// The name of the namespace.
    #[schema(required)]
    pub namespace: Option<String>,
    /// The number of requests.
    pub requests: u64,
    /// The number of bytes.
    pub bytes: u64,
    /// The number of refused requests.
    pub refused: u64,
}
