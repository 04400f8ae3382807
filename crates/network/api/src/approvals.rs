//! Decisions of reviewers, approval links and evidence.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::common::present;
use crate::enums::{Phase, Status};
use crate::legacy::members::{LegacyDecideAnswer, LegacyExpiry, LegacyIntentRef};
use crate::people::PersonRef;

/// A reviewer's decision about one intent.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct DecideRequest {
    /// The intent's `approval_digest` when the reviewer read it. The gate refuses the request if
    /// the digest has changed since.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digest: Option<String>,
    /// The reason, which is recorded in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Set this to true to approve the intent even if an equal intent is already approved, so that
    /// the action runs again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repeat: Option<bool>,
    /// Set this to true in a rejection to ask the agent for the changes described in `reason`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request_changes: Option<bool>,
    /// The reviewer on whose behalf the caller approves. That reviewer must have delegated to the
    /// caller.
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
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DecideAnswer {
    /// The id of the intent.
    pub intent_id: String,
    /// The status of the intent, such as `pending_approval` or `approved`. It is less specific than
    /// the phase.
    #[schema(value_type = String)]
    pub status: Status,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// When the intent was allowed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    pub approved_at: Option<String>,
    /// Present and true if the agent's owner confirmed the intent, in place of a reviewer.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub confirmation: Option<bool>,
    /// The number of approvals so far, if more are needed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub votes: Option<u32>,
    /// The number of approvals that the intent needs.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub required_approvals: Option<u32>,
    /// The names of the reviewers who have approved.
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
    /// The older fields of the response to a decision.
    #[serde(flatten)]
    pub legacy: LegacyDecideAnswer,
}

/// A request to approve or reject several intents atomically. If one intent cannot be decided, none
/// is.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct DecideManyRequest {
    /// Either `approve` or `reject`.
    pub decision: String,
    /// The intents to decide, from 1 to 1,000.
    pub intents: Vec<SelectedIntent>,
    /// The reason, which is recorded in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The reviewer on whose behalf the caller approves. That reviewer must have delegated to the
    /// caller.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_behalf_of_principal: Option<String>,
    /// Set this to true in a rejection to ask the agent for the changes described in `reason`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request_changes: Option<bool>,
}

/// An intent to decide, with the digest of the content that the reviewer saw.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct SelectedIntent {
    /// The id of the intent.
    pub id: String,
    /// The intent's `approval_digest`.
    pub digest: String,
    /// Set this to true to approve the intent even if an equal intent is already approved, so that
    /// the action runs again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub repeat: Option<bool>,
    /// If this is false, the gate refuses to approve the intent when an equal intent was rejected
    /// earlier.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub despite_rejection: Option<bool>,
}

/// The result of deciding several intents at once.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DecidedMany {
    /// The number of intents.
    pub decided: usize,
    /// The state of each intent.
    pub intents: Vec<DecidedIntent>,
}

/// The state of one intent after a bulk decision.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DecidedIntent {
    /// The id of the intent.
    pub id: String,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[schema(value_type = String)]
    pub phase: Phase,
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
    /// The reviewer's name as it is displayed with the decision.
    pub name: String,
    /// The name of the reviewer.
    #[serde(default)]
    #[schema(required)]
    pub agent_name: String,
    /// When the approval was recorded.
    #[schema(format = DateTime)]
    pub at: String,
    /// How the reviewer was authenticated, such as `link.single_use.v1`.
    pub factor: String,
    /// The reviewer on whose behalf a delegate approved.
    #[schema(required)]
    pub on_behalf_of: Option<PersonRef>,
    /// Present and true if the agent's owner confirmed the intent, in place of a reviewer.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub confirmation: Option<bool>,
    /// How a decision reached the gate.
    #[serde(flatten)]
    pub origin: VoteOrigin,
}

/// How a decision reached the gate.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct VoteOrigin {
    /// The interface through which the reviewer decided, such as `page`, `cli` or `api`.
    #[schema(required)]
    pub channel: Option<String>,
    /// The id of the key.
    #[schema(required)]
    pub key_id: Option<String>,
    /// Whether the reviewer's request included the intent's `approval_digest`.
    #[schema(required)]
    pub named_digest: Option<bool>,
}

/// Who ended an intent's review, and when. The fields that describe how the decision reached the
/// gate are present only for a rejection.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Decided {
    /// When the decision was recorded.
    #[schema(format = DateTime)]
    pub at: String,
    /// The id of the principal responsible for the decision.
    #[schema(required)]
    pub by: Option<String>,
    /// The reviewer's name as it is displayed with the decision.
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
    /// The interface through which the reviewer decided, such as `page`, `cli` or `api`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub channel: Option<Option<String>>,
    /// The id of the key.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub key_id: Option<Option<String>>,
    /// Whether the reviewer's request included the intent's `approval_digest`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<bool>)]
    pub named_digest: Option<Option<bool>>,
}

/// The rejection of an earlier intent with the same agent, resource and payload.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RejectedBefore {
    /// The id of the rejected intent.
    pub intent: String,
    /// The id of the principal responsible for the rejection.
    #[schema(required)]
    pub by: Option<String>,
    /// The name of the principal responsible for the rejection.
    pub by_name: String,
    /// When the rejection was recorded.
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
    /// The number of people who may approve the intent.
    pub possible: u32,
}

/// How many approvals a held intent has, and how many it needs.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ApprovalProgress {
    /// The number of approvals that are needed.
    pub required: u32,
    /// The number of approvals so far.
    pub approved: u32,
    /// Whether the caller has approved.
    pub you_approved: bool,
    /// Whether the caller may approve without using a delegation.
    pub may_approve: bool,
    /// Present and true if the caller's approval would be the confirmation of the agent's owner.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub may_confirm: Option<bool>,
    /// Whether a reviewer who revises the payload may also approve it.
    #[serde(default)]
    #[schema(required)]
    pub reviser_may_approve: bool,
    /// The progress of each group that must approve.
    pub needs: Vec<GroupProgress>,
    /// The reviewers on whose behalf the caller may approve as a delegate.
    pub on_behalf_of: Vec<PersonRef>,
}

/// The approvals of one group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct GroupProgress {
    /// The name of the group. With `named`, it is only a description of the approvers.
    pub group: String,
    /// The approvers, if they come from a look-up or a table.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub named: Option<NamedApprovers>,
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

/// The people and groups whom a look-up or a table names for one approval.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct NamedApprovers {
    /// The people who may approve.
    pub people: Vec<PersonRef>,
    /// The groups whose members may approve.
    pub groups: Vec<String>,
    /// Whether the data named too few people who may approve, so that this is the fallback group.
    pub fallback: bool,
}

/// An approval that would be required of people whom a look-up or a table names.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct NamedApproval {
    /// The number of them who must approve.
    pub count: u32,
    /// Their names, for people to read.
    pub label: String,
    /// Who they are.
    #[serde(flatten)]
    pub approvers: NamedApprovers,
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
    /// Either `APPROVE` or `REJECT`.
    pub decision: String,
    /// When the reviewer decided.
    #[schema(format = DateTime)]
    pub decided_at: String,
    /// How the reviewer was authenticated, such as `link.single_use.v1`.
    pub factor: String,
    /// Who decided.
    pub proof: EvidenceProof,
    /// The digest of the content that the reviewers approved or rejected.
    pub approved_intent_hash: String,
    /// When an execution order used the approval.
    #[schema(required, format = DateTime)]
    pub consumed_at: Option<String>,
}

/// The reviewers who made a decision.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct EvidenceProof {
    /// The name of the last reviewer.
    pub actor: String,
    /// The typed profile (metadata schema) of the intent.
    #[schema(required)]
    pub profile: Option<EvidenceProfile>,
    /// The delegation that the last reviewer used.
    #[schema(required)]
    pub delegation: Option<EvidenceDelegation>,
    /// The names of all reviewers, if there were several.
    #[schema(required)]
    pub voted_by: Option<Vec<String>>,
    /// Present and true if the agent's owner confirmed the intent, in place of a reviewer.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub confirmation: Option<bool>,
}

/// The typed profile (metadata schema) of an approved or rejected intent.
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
