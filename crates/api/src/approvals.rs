//! Decisions of reviewers, approval links and evidence.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::common::present;
use crate::legacy::members::{LegacyDecideAnswer, LegacyExpiry, LegacyIntentRef};
use crate::people::PersonRef;

/// A reviewer's decision about one intent.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct DecideRequest {
    /// The `approval_digest` that the reviewer saw. The gate refuses an outdated one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digest: Option<String>,
    /// The reason, which is recorded in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Confirms an approval although an equal intent is already approved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repeat: Option<bool>,
    /// With a rejection, asks the agent for the changes that `reason` describes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request_changes: Option<bool>,
    /// With an approval, the reviewer whose delegation the caller uses.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_behalf_of_principal: Option<String>,
    /// A single-use value from `GET /v1/nonce`, which prevents a replay.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub nonce: Option<String>,
    /// When the reviewer decided.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub decided_at: Option<String>,
    /// Names the intent on the routes that have no id in their path.
    #[serde(flatten)]
    pub legacy: LegacyIntentRef,
}

/// An intent after a decision.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DecideAnswer {
    /// The id of the intent.
    pub intent_id: String,
    /// A coarser form of the phase, such as `pending_approval` or `approved`.
    pub status: String,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    pub phase: String,
    /// When the intent was allowed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    pub approved_at: Option<String>,
    /// The number of approvals so far, if more are needed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub votes: Option<u32>,
    /// The number of approvals that the intent needs.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub required_approvals: Option<u32>,
    /// The names of those who have approved.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub voted_by: Option<Vec<String>>,
    /// The reason, which is recorded in the audit log.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub reason: Option<Option<String>>,
    /// The signed record of a final approval or a rejection.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Evidence>)]
    pub approval_evidence: Option<Option<Evidence>>,
    /// The older members of the answer to a decision.
    #[serde(flatten)]
    pub legacy: LegacyDecideAnswer,
}

/// One decision about many intents. The gate decides all of them or none.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct DecideManyRequest {
    /// `approve` or `reject`.
    pub decision: String,
    /// From 1 to 1,000 intents.
    pub intents: Vec<SelectedIntent>,
    /// The reason, which is recorded in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// With an approval, the reviewer whose delegation the caller uses.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_behalf_of_principal: Option<String>,
    /// With a rejection, asks the agent for the changes that `reason` describes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request_changes: Option<bool>,
}

/// An intent as the reviewer saw it.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct SelectedIntent {
    /// The id of the intent.
    pub id: String,
    /// The intent's `approval_digest`.
    pub digest: String,
    /// Confirms an approval although an equal intent is already approved.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repeat: Option<bool>,
    /// If false, the gate refuses to approve a request that was rejected before.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub despite_rejection: Option<bool>,
}

/// The result of a decision about many intents.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DecidedMany {
    /// The number of intents.
    pub decided: usize,
    /// The state of each intent.
    pub intents: Vec<DecidedIntent>,
}

/// One of many intents after a decision.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DecidedIntent {
    /// The id of the intent.
    pub id: String,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    pub phase: String,
    /// The number of approvals so far. It is null after a rejection.
    #[schema(required)]
    pub votes: Option<u32>,
    /// The number of approvals that a held intent needs.
    #[schema(required)]
    pub required_approvals: Option<u32>,
}

/// A value that protects one decision against replay.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Nonce {
    /// The value to send with the decision.
    pub nonce: String,
    /// When the nonce expires.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// The older name of `expires_at`.
    #[serde(flatten)]
    pub legacy: LegacyExpiry,
}

/// One approval.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Vote {
    /// The id of the principal.
    pub agent_id: String,
    /// The name under which the decision is shown.
    pub name: String,
    /// The name of the reviewer.
    #[serde(default)]
    #[schema(required)]
    pub agent_name: String,
    /// When it happened.
    #[schema(format = DateTime)]
    pub at: String,
    /// How the reviewer was authenticated, such as `link.single_use.v1`.
    pub factor: String,
    /// The reviewer whose delegation was used.
    #[schema(required)]
    pub on_behalf_of: Option<PersonRef>,
    /// How a decision reached the gate.
    #[serde(flatten)]
    pub origin: VoteOrigin,
}

/// How a decision reached the gate.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct VoteOrigin {
    /// What the reviewer used, such as `page`, `cli` or `api`.
    #[schema(required)]
    pub channel: Option<String>,
    /// The id of the key.
    #[schema(required)]
    pub key_id: Option<String>,
    /// Whether the decision named the approval digest.
    #[schema(required)]
    pub named_digest: Option<bool>,
}

/// The end of an intent's review. Only a rejection has an origin.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Decided {
    /// When it happened.
    #[schema(format = DateTime)]
    pub at: String,
    /// The id of the principal who did it.
    #[schema(required)]
    pub by: Option<String>,
    /// The name under which the decision is shown.
    pub name: String,
    /// The name of the reviewer.
    #[schema(required)]
    pub agent_name: Option<String>,
    /// How the reviewer was authenticated, such as `link.single_use.v1`.
    #[schema(required)]
    pub factor: Option<String>,
    /// The reason, which is recorded in the audit log.
    #[schema(required)]
    pub reason: Option<String>,
    /// Whether the reviewer asked the agent to change the intent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub changes_requested: Option<bool>,
    /// What the reviewer used, such as `page`, `cli` or `api`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub channel: Option<Option<String>>,
    /// The id of the key.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub key_id: Option<Option<String>>,
    /// Whether the decision named the approval digest.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<bool>)]
    pub named_digest: Option<Option<bool>>,
}

/// The rejection of an equal request.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RejectedBefore {
    /// The id of the rejected intent.
    pub intent: String,
    /// The id of the principal who did it.
    #[schema(required)]
    pub by: Option<String>,
    /// The name of that principal.
    pub by_name: String,
    /// When it happened.
    #[schema(format = DateTime)]
    pub at: String,
    /// The reason, which is recorded in the audit log.
    #[schema(required)]
    pub reason: Option<String>,
    /// Whether the reviewer asked the agent to change the intent.
    #[serde(default)]
    #[schema(required)]
    pub changes_requested: bool,
}

/// A warning that an intent cannot get enough approvals.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TooFewApprovers {
    /// The number of approvals that the intent needs.
    pub needed: u32,
    /// The number of people who may approve it.
    pub possible: u32,
}

/// The approvals that a held intent has and needs.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ApprovalProgress {
    /// The number of approvals that are needed.
    pub required: u32,
    /// The number of approvals so far.
    pub approved: u32,
    /// Whether the caller has approved.
    pub you_approved: bool,
    /// Whether the caller may approve in their own name.
    pub may_approve: bool,
    /// Whether a reviewer who revises the payload may also approve it.
    #[serde(default)]
    #[schema(required)]
    pub reviser_may_approve: bool,
    /// The progress of each group that must approve.
    pub needs: Vec<GroupProgress>,
    /// The reviewers in whose place the caller may approve.
    pub on_behalf_of: Vec<PersonRef>,
}

/// The approvals of one group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct GroupProgress {
    /// The name of the group.
    pub group: String,
    /// The number of approvals that the group must give.
    pub count: u32,
    /// The number of approvals so far.
    pub approved: u32,
    /// The group that may also approve after an escalation.
    #[schema(required)]
    pub escalates_to: Option<String>,
    /// When the escalation happens.
    #[schema(required, format = DateTime)]
    pub escalates_at: Option<String>,
}

/// A signed record of what reviewers decided. Only this cluster can verify it.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Evidence {
    /// Always `a2h.v1`.
    pub protocol: String,
    /// The id of the request for approval.
    pub interaction_id: String,
    /// Always null.
    #[schema(required)]
    pub request_jws: Option<String>,
    /// A detached JSON Web Signature of the decision.
    pub response_jws: String,
    /// The intent's `message_id`.
    pub responds_to: String,
    /// `APPROVE` or `REJECT`.
    pub decision: String,
    /// When the reviewer decided.
    #[schema(format = DateTime)]
    pub decided_at: String,
    /// How the reviewer was authenticated, such as `link.single_use.v1`.
    pub factor: String,
    /// Who decided.
    pub proof: EvidenceProof,
    /// The digest of the content that was decided.
    pub approved_intent_hash: String,
    /// When an execution order used the approval.
    #[schema(required, format = DateTime)]
    pub consumed_at: Option<String>,
}

/// The people behind a decision.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct EvidenceProof {
    /// The name of the last reviewer.
    pub actor: String,
    /// The typed profile that the metadata follows.
    #[schema(required)]
    pub profile: Option<EvidenceProfile>,
    /// The delegation that the last reviewer used.
    #[schema(required)]
    pub delegation: Option<EvidenceDelegation>,
    /// The names of all reviewers, if there were several.
    #[schema(required)]
    pub voted_by: Option<Vec<String>>,
}

/// The typed profile of a decided intent.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct EvidenceProfile {
    /// The id of the profile.
    pub id: String,
    /// The digest of the fields that the profile requires.
    #[schema(required)]
    pub fields_hash: Option<String>,
}

/// A delegation that an approval used.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct EvidenceDelegation {
    /// The id of the delegation.
    pub delegation_id: String,
    /// The id of the reviewer who delegated.
    pub principal_id: String,
    /// The id of the reviewer who approved.
    pub delegate_agent_id: String,
}
