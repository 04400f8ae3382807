//! The members that exist only for clients of the older product.

use serde::{Deserialize, Serialize};
use serde_json::{Number, Value};
use utoipa::ToSchema;

use crate::common::present;
use crate::enums::Status;

/// The older names of an intent's id.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LegacyIds {
    /// The id of the intent, under its older name.
    pub proposal_id: String,
    /// The id of the intent, under its older name.
    pub intent_id: String,
}

/// The older name of `intent_id`.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LegacyIntentId {
    /// Use `intent_id` instead.
    pub intent_id: String,
}

/// The older name of `intentId`.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LegacyProposalId {
    /// Use `intentId` instead.
    pub proposal_id: String,
}

/// The older name of `agent_id`.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LegacyAgentId {
    /// Use `agent_id` instead.
    pub agent_id: String,
}

/// The older name of `expires_at`.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LegacyExpiry {
    /// Use `expires_at` instead.
    #[schema(format = DateTime)]
    pub expires_at: String,
}

/// Names the intent on the routes that have no id in their path.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LegacyIntentRef {
    /// The id of the intent, for `/v1/approve` and `/v1/reject`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub proposal_id: Option<String>,
    /// Another name for `proposalId`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub intent_id: Option<String>,
}

/// The older fields of a submission.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct LegacyIntentFields {
    /// Use `resource` instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub destination: Option<String>,
    /// The gate ignores this field.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run_id: Option<String>,
    /// The gate ignores this field, but refuses the request if the value is an email address or a
    /// phone number.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub principal_id: Option<String>,
    /// Only `dashboard` is accepted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approval_provider: Option<String>,
    /// The gate refuses a request that sets this field. Configure a channel instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approval_channel: Option<Value>,
    /// The gate refuses the request unless this field is empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Object)]
    pub assurance: Option<Value>,
}

/// The older names of the fields of a decision.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LegacyVerdict {
    /// Use `block_reason` instead.
    #[schema(required)]
    pub block_reason: Option<String>,
    /// Use `risk_score` instead.
    #[schema(value_type = f64)]
    pub risk_score: Number,
    /// Use `risk_level` instead.
    pub risk_level: String,
}

/// The older fields of the response to a submission.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LegacyCreated {
    /// Use `message_id` instead.
    pub message_id: String,
    /// Use `phase` instead.
    #[schema(required)]
    pub approval_state: Option<String>,
    /// Always null.
    #[schema(required)]
    pub approval_link_token: Option<String>,
    /// The id of the request for approval.
    #[schema(required)]
    pub approval_interaction_id: Option<String>,
    /// `dashboard` if the intent is held.
    #[schema(required)]
    pub approval_provider: Option<String>,
    /// Always empty.
    pub required_approval_factors: Vec<String>,
    /// Always null.
    #[schema(required)]
    pub assurance_level: Option<String>,
    /// Use `required_approvals` instead.
    pub required_approvals: u32,
    /// Use `expires_at` instead.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// Use `risk_factors` instead.
    pub risk_factors: Vec<String>,
    /// The older names of the fields of a decision.
    #[serde(flatten)]
    pub verdict: LegacyVerdict,
}

/// The older fields of the refusal of a duplicate.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LegacyDuplicate {
    /// The older names of an intent's id.
    #[serde(flatten)]
    pub ids: LegacyIds,
    /// Use `block_reason` instead.
    pub block_reason: String,
    /// Use `phase` instead.
    #[schema(value_type = String)]
    pub existing_status: Status,
}

/// The older fields of a policy decision.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LegacyDecision {
    /// The intent's policy and resource, as JSON inside a string.
    pub policy_snapshot: String,
    /// The older names of the fields of a decision.
    #[serde(flatten)]
    pub verdict: LegacyVerdict,
}

/// The older fields of an intent.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LegacyIntent {
    /// Use `id` instead.
    #[serde(rename = "intentId", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub intent_id: Option<String>,
    /// Use `resource` instead.
    pub destination: String,
    /// Use `phase` instead.
    pub approval_state: String,
    /// Use `expires_at` instead.
    #[serde(rename = "expiresAt")]
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// The older names of the fields of a decision.
    #[serde(flatten)]
    pub verdict: LegacyVerdict,
}

/// The older fields of an intent that lists leave out.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LegacyIntentDetail {
    /// Always null.
    #[schema(value_type = Option<Object>, required)]
    pub manifest: Option<Value>,
    /// Use `votes` and `decided` instead.
    pub approval_interactions: Vec<ApprovalInteraction>,
}

/// A request for approval, in the format that older clients expect.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[schema(deprecated)]
#[serde(rename_all = "camelCase")]
pub struct ApprovalInteraction {
    /// The id of the request.
    pub id: String,
    /// The id of the intent.
    pub intent_id: String,
    /// Always `dashboard`.
    pub provider: String,
    /// Always null.
    #[schema(required)]
    pub provider_interaction_id: Option<String>,
    /// The intent's `message_id`.
    pub message_id: String,
    /// The state of the request, such as `waiting_input`.
    pub state: String,
    /// Always null.
    #[schema(required)]
    pub principal_id: Option<String>,
    /// Always null.
    #[schema(required)]
    pub channel_type: Option<String>,
    /// Always null.
    #[schema(required)]
    pub channel_address_redacted: Option<String>,
    /// The digest of the content that was decided.
    #[schema(required)]
    pub approved_intent_hash: Option<String>,
    /// Always empty.
    pub required_factors: Vec<String>,
    /// Always null.
    #[schema(required)]
    pub assurance_level: Option<String>,
    /// Always null.
    #[schema(value_type = Option<Object>, required)]
    pub evidence: Option<Value>,
    /// When the intent was submitted.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// When the intent expires.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// When a reviewer decided.
    #[schema(required, format = DateTime)]
    pub answered_at: Option<String>,
}

/// The older fields of the response to a decision.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct LegacyDecideAnswer {
    /// Use `phase` instead.
    #[serde(rename = "approvalState", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub approval_state: Option<String>,
    /// Always false.
    #[serde(rename = "autoDeliver", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub auto_deliver: Option<bool>,
    /// Always false.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub gate_exec: Option<bool>,
}

/// The older fields of an approval link's intent.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct LegacyLinkView {
    /// The intent's `message_id`.
    pub message_id: String,
    /// Use `phase` instead.
    pub approval_state: String,
}

/// The older fields of an execution order.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LegacyOrder {
    /// Use `execution_id` instead.
    #[serde(rename = "executionId")]
    pub execution_id: String,
    /// An order is always valid for one attempt.
    pub retry_policy: RetryPolicy,
}

/// How often an order may be tried.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(deprecated)]
pub struct RetryPolicy {
    /// Always 1.
    pub max_attempts: u32,
    /// Always 0.
    pub backoff_seconds: u32,
}

/// The older fields of the health check.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LegacyHealth {
    /// A proxy status that older clients expect. The gate has no such proxy.
    pub proxy: ProxyStatus,
}

/// A proxy status that older clients expect.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(deprecated)]
pub struct ProxyStatus {
    /// Always false.
    pub enabled: bool,
}

/// The older fields of feature discovery.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LegacyDiscovery {
    /// The only value is `dashboard`.
    pub approval_providers: Vec<String>,
    /// The authentication factors of each approval provider.
    pub approval_provider_capabilities: ProviderFactors,
    /// Always null.
    #[schema(required)]
    pub approval_callback_endpoint: Option<String>,
}

/// The authentication factors that each approval provider supports.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(deprecated)]
pub struct ProviderFactors {
    /// The authentication factors of the only approval provider.
    pub dashboard: Vec<String>,
}

/// The older fields of errors.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct LegacyProblem {
    /// Use `phase` instead.
    #[serde(rename = "approvalState", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub approval_state: Option<String>,
    /// Use `phase` instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub decision: Option<String>,
    /// Use `message` instead.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub hint: Option<String>,
    /// Always `dashboard`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub provider: Option<String>,
    /// The authentication factors that the approval provider supports.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub capabilities: Option<Vec<String>>,
    /// Always null.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub risk_level: Option<Option<String>>,
}
