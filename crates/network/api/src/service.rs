//! Health checks, counts and feature discovery.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::legacy::members::{LegacyDiscovery, LegacyHealth};

/// The name and version of a running node.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Health {
    /// Always `ok`.
    pub status: String,
    /// Always `quorum-gate`.
    pub service: String,
    /// The version of the build.
    pub version: String,
    /// The older fields of the health check.
    #[serde(flatten)]
    pub legacy: LegacyHealth,
}

/// Confirms that the process answers.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Liveness {
    /// Always `ok`.
    pub status: String,
}

/// Whether a node can serve requests.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Readiness {
    /// Either `ok` or `unavailable`.
    pub status: String,
    /// Why the node is not ready.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub message: Option<String>,
    /// The checks that failed but are not required for readiness.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub degraded: Vec<String>,
    /// With `verbose`, the result of every check.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub checks: Option<Vec<ReadinessCheck>>,
}

/// One check of readiness.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ReadinessCheck {
    /// The name of the check.
    pub name: String,
    /// Whether the check passed.
    pub ok: bool,
    /// A description of the condition that the check confirms.
    pub means: String,
    /// Whether the check must pass for the node to be ready.
    pub required: bool,
}

/// The numbers of intents in a namespace.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct IntentCounts {
    /// The total number of intents.
    pub actions_attempted: u64,
    /// The number of intents with status `blocked`.
    pub actions_blocked: u64,
    /// The number of intents with status `pending_approval`.
    pub actions_pending: u64,
    /// The number of intents with status `approved`.
    pub actions_approved: u64,
    /// The number of intents with status `scheduled`.
    pub actions_scheduled: u64,
    /// The number of intents with status `succeeded`.
    pub actions_succeeded: u64,
    /// The number of intents with status `failed`.
    pub actions_failed: u64,
    /// The number of intents with status `expired`.
    pub actions_expired: u64,
    /// The number of intents with status `in_doubt`.
    pub actions_in_doubt: u64,
    /// The number of submissions that were refused as duplicates.
    pub duplicate_actions: u64,
    /// The number of intents that a policy blocked.
    pub policy_violations: u64,
    /// The average time that intents waited for approval, in milliseconds.
    #[schema(required)]
    pub avg_approval_latency_ms: Option<u64>,
    /// `all_time`, or `live` if the numbers of intents leave out archived ones.
    pub period: String,
    /// The number of intents in each phase.
    #[schema(value_type = HashMap<String, u64>)]
    pub phases: Map<String, Value>,
    /// How many of the intents that are held or in doubt are restricted to other reviewers. It is
    /// absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restricted: Option<usize>,
    /// Present if archived intents are left out. All of them were submitted before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pub live_since: Option<String>,
}

/// The features that the gate supports.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Discovery {
    /// The supported versions of the protocol.
    pub gate_supported: Vec<String>,
    /// How callers authenticate.
    pub auth: AuthMethods,
    /// The ways in which reviewers are reached.
    pub approval_channels: Vec<String>,
    /// The ways of authenticating a reviewer that can appear as `factor` in approval evidence.
    pub evidence_factors: Vec<String>,
    /// The longest lifetime of an execution order.
    pub max_execution_ttl_sec: u64,
    /// How the gate detects repeated requests.
    pub replay_protection: ReplayProtection,
    /// How the gate delivers webhooks.
    pub webhooks: WebhookSupport,
    /// The rules that the policies of namespace `default` use.
    pub policy_features: Vec<String>,
    /// The number of policies in the namespace `default`.
    pub policies_available: usize,
    /// The ids of the supported typed profiles (metadata schemas).
    pub action_profiles: Vec<String>,
    /// The older fields of feature discovery.
    #[serde(flatten)]
    pub legacy: LegacyDiscovery,
}

/// How callers authenticate.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuthMethods {
    /// The authentication methods. The list contains `api_key`, and also `oidc` if the gate accepts
    /// access tokens.
    pub methods: Vec<String>,
    /// The issuer of access tokens.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub issuer: Option<String>,
    /// The accepted values of a token's `aud` claim.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub audiences: Option<Vec<String>>,
}

/// How the gate detects repeated requests.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ReplayProtection {
    /// How long the gate remembers an intent's `idempotency_key`.
    pub idempotency_window_sec: u64,
    /// The header that makes a retry safe.
    pub idempotency_header: String,
    /// How long the gate remembers an `Idempotency-Key` header, in seconds.
    pub idempotency_header_window_sec: u64,
    /// The maximum difference between a decision's `decided_at` and the gate's clock, in seconds.
    pub timestamp_tolerance_sec: u64,
    /// The path that issues nonces.
    pub nonce_endpoint: String,
    /// The lifetime of a nonce.
    pub nonce_ttl_sec: u64,
    /// Always true.
    pub single_use_approval_links: bool,
}

/// How the gate delivers webhooks.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct WebhookSupport {
    /// Always true.
    pub supported: bool,
    /// The maximum number of attempts to deliver a webhook.
    pub retry_attempts: u32,
    /// The time limit of one attempt.
    pub timeout_sec: u64,
}
