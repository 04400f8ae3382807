//! Submitting intents, one at a time or in a batch.

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Number, Value};
use utoipa::ToSchema;

use crate::approvals::{RejectedBefore, TooFewApprovers};
use crate::audit::{InclusionProof, Redaction};
use crate::common::{Problem, present};
use crate::decisions::Reason;
use crate::enums::{Phase, Status};
use crate::executions::{ClaimedOrder, Order};
use crate::intents::{EqualIntent, Intent};
use crate::legacy::members::{LegacyCreated, LegacyDuplicate, LegacyIds, LegacyIntentFields};

/// An action that an agent asks to perform.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct SubmitRequest {
    /// The fields of a new intent other than its payload.
    #[serde(flatten)]
    pub intent: IntentFields,
    /// The data that the agent wants to write, as any JSON value.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Value)]
    pub payload: Option<Box<RawValue>>,
}

/// The fields of a new intent other than its payload.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct IntentFields {
    /// What the agent wants to write to, such as `crm.contacts`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resource: Option<String>,
    /// The name of the action that the agent wants to perform. The default is the name of the
    /// resource.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub action: Option<String>,
    /// The type of operation, such as `write` or `send`. A policy can apply rules to one trigger
    /// only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trigger: Option<String>,
    /// The named policy that the agent asks for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy: Option<String>,
    /// The agent's count of records. The gate uses its own count if that is larger.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub record_count: Option<u64>,
    /// The agent's estimate of the action's value, in US dollars.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = f64)]
    pub estimated_value_usd: Option<Number>,
    /// Labels for sensitive data, which raise the risk score.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sensitivity_tags: Option<Vec<String>>,
    /// A deduplication key. The gate refuses another intent with the same key as a duplicate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub idempotency_key: Option<String>,
    /// A key that makes the request safe to retry, like the `Idempotency-Key` header.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request_key: Option<String>,
    /// The person for whom the agent acts.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_behalf_of: Option<String>,
    /// Whether the agent has authenticated the person in `on_behalf_of`. Only an agent that was
    /// registered with `verifies_users` may send `true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_behalf_of_verified: Option<bool>,
    /// How long the intent may wait before it expires, such as `30m`. The default is three days.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_in: Option<String>,
    /// Additional data that is stored with the intent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Object)]
    pub metadata: Option<Value>,
    /// Background information from the agent, such as its reason for the call. Rules can read it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Object)]
    pub context: Option<Value>,
    /// The conversation or job that the intent belongs to, like the `Gate-Run` header. It never
    /// makes two requests different.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
    /// The typed profile (metadata schema) of the intent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub profile: Option<String>,
    /// If this is true and an equal intent is still open, the gate returns that intent instead of
    /// creating another.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub join: Option<bool>,
    /// The older fields of a submission.
    #[serde(flatten)]
    pub legacy: LegacyIntentFields,
}

/// The response to a submission: the new intent, or the existing intent that `join` matched.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SubmitAnswer {
    /// The status of the intent, such as `pending_approval` or `approved`. It is less specific than
    /// the phase.
    #[schema(value_type = String)]
    pub status: Status,
    /// The fields that a single submission and a line of a batch share.
    #[serde(flatten)]
    pub intent: Submitted,
    /// The execution order, if the request claimed the intent with the `Gate-Claim` header.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub order: Option<ClaimedOrder>,
    /// Present if the request has the `Gate-Claim` header and gets no order, because the gate
    /// carries the intent out by itself once it is allowed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub runs_on_approval: bool,
    /// Present if the request has the `Gate-Wait` header, and the intent has ended in that time.
    /// The other fields still describe the moment of the submission.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub ended: Option<Box<Ended>>,
    /// What may affect the review of an intent that was just held.
    #[serde(flatten)]
    pub notes: ReviewNotes,
    /// The proof that the intent's first audit entry is in the audit log, if you sent `proof=1`. It
    /// is null if no node signed a checkpoint in time.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<InclusionProof>)]
    pub audit_proof: Option<Option<InclusionProof>>,
}

/// An intent that has ended while its submission waited.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Ended {
    /// The intent in its final phase.
    pub intent: Intent,
    /// Its last execution order, with the result, if it has been claimed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub order: Option<Order>,
}

/// The fields that a single submission and a line of a batch share.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Submitted {
    /// The id of the intent.
    pub intent_id: String,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// The revision of the payload. The agent's own payload is revision 1.
    pub revision: u32,
    /// A hash of the content that a reviewer sees. Send it as `digest` when you approve or reject
    /// the intent.
    pub approval_digest: String,
    /// The number of approvals that a held intent needs.
    pub required_approvals: u32,
    /// When the intent expires.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// The decision about a newly created intent.
    #[serde(flatten)]
    pub created: Option<Created>,
    /// Present if the gate returned an existing equal intent because of `join`. The response then
    /// omits the policy decision.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub joined: bool,
    /// A human-readable explanation.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub message: Option<String>,
    /// Present if the request repeats a write that this rollback has undone, or may have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub undone_by: Option<String>,
    /// Why the intent cannot run yet even if it is approved, such as `frozen`.
    #[schema(required)]
    pub held_back: Option<String>,
    /// The id of the freeze that prevents the execution.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub frozen_by: Option<String>,
    /// Problems that the gate found in the request, although it accepted the request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<FieldWarning>,
    /// The older names of an intent's id.
    #[serde(flatten)]
    pub legacy: LegacyIds,
}

/// The decision about a newly created intent.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Created {
    /// The id that appears as `responds_to` in the intent's approval evidence.
    pub message_id: String,
    /// What the agent wants to write to, such as `crm.contacts`.
    pub resource: String,
    /// The type of operation, such as `write` or `send`. A policy can apply rules to one trigger
    /// only.
    #[schema(required)]
    pub trigger: Option<String>,
    /// The typed profile (metadata schema) of the intent.
    #[schema(required)]
    pub profile: Option<String>,
    /// A one-sentence summary of the action, if the intent has a typed profile (metadata schema).
    #[serde(rename = "profileSummary")]
    #[schema(required)]
    pub profile_summary: Option<String>,
    /// The id of the standing approval that allowed the intent.
    #[serde(rename = "standingApprovalId")]
    #[schema(required)]
    pub standing_approval_id: Option<String>,
    /// Present and true while the intent is held and the policy lets the agent's owner confirm it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub owner_may_confirm: Option<bool>,
    /// The version of the policies that the intent was evaluated against.
    pub policy_version: u64,
    /// The sequence number of the intent's first audit entry.
    pub audit_leaf: u64,
    /// The number of records, if the gate can count them.
    #[schema(required)]
    pub record_count: Option<u64>,
    /// The results of the policy rules, most severe first.
    pub reasons: Vec<Reason>,
    /// A code for the most severe rule result.
    pub reason_code: String,
    /// The message of the most severe rule result.
    #[schema(required)]
    pub reason_detail: Option<String>,
    /// Why the intent was held or stopped.
    #[schema(required)]
    pub block_reason: Option<String>,
    /// The estimated risk, from 0 to 1.
    #[schema(value_type = f64)]
    pub risk_score: Number,
    /// The risk category that corresponds to `risk_score`.
    pub risk_level: String,
    /// What contributed to the risk score.
    pub risk_factors: Vec<String>,
    /// When the rate limit that blocked the intent will allow intents again.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    pub rate_limit_ends_at: Option<String>,
    /// When the intent was created.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// Present if the intent's payload and texts were erased.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub redacted: Option<Redaction>,
    /// The older fields of the response to a submission.
    #[serde(flatten)]
    pub legacy: LegacyCreated,
}

/// The response to a submission with `Prefer: return=minimal`, if the intent is allowed.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MinimalAnswer {
    /// The status of the intent, such as `approved`. It is less specific than the phase.
    #[schema(value_type = String)]
    pub status: Status,
    /// What a caller needs to know of an allowed intent.
    #[serde(flatten)]
    pub intent: AllowedIntent,
    /// The execution order, if the request claimed the intent with the `Gate-Claim` header.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub order: Option<ClaimedOrder>,
    /// Present if the request has the `Gate-Claim` header and gets no order, because the gate
    /// carries the intent out by itself once it is allowed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub runs_on_approval: bool,
    /// Present if the request has the `Gate-Wait` header, and the intent has ended in that time.
    /// The other fields still describe the moment of the submission.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub ended: Option<Box<Ended>>,
}

/// The response to one line of a batch with `Prefer: return=minimal`, if the intent is allowed.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct MinimalLine {
    /// Always 200.
    pub status: u16,
    /// Present if the line was a retry, and this is the stored response to the original request.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub idempotency_replayed: bool,
    /// The index of the entry in the replicated log.
    pub gate_index: u64,
    /// The leader's Raft term.
    pub gate_term: u64,
    /// The `status` field that the response body would have if the line were sent as a single
    /// request.
    #[schema(value_type = String)]
    pub answer_status: Status,
    /// What a caller needs to know of an allowed intent.
    #[serde(flatten)]
    pub intent: AllowedIntent,
}

/// What a caller needs to know of an allowed intent.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AllowedIntent {
    /// The id of the intent.
    pub intent_id: String,
    /// The phase of the intent: `allowed`, or `claimed` if the request claimed it.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// The revision of the payload. The agent's own payload is revision 1.
    pub revision: u32,
    /// The sequence number of the intent's first audit entry.
    pub audit_leaf: u64,
    /// The results of the policy rules, if there are any.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reasons: Vec<Reason>,
    /// Why the intent cannot run yet even if it is approved, such as `frozen`.
    #[schema(required)]
    pub held_back: Option<String>,
    /// The id of the freeze that prevents the execution.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub frozen_by: Option<String>,
    /// Problems that the gate found in the request, although it accepted the request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<FieldWarning>,
}

/// What may affect the review of an intent that was just held.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ReviewNotes {
    /// Other intents of the same agent that have the same content and were held at the same time.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub equal_intents: Vec<EqualIntent>,
    /// The latest rejection of an intent with the same agent, resource and payload.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub rejected_before: Option<RejectedBefore>,
    /// Present if too few people are able to approve.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub too_few_approvers: Option<TooFewApprovers>,
    /// Present if nobody can approve the intent. Read the intent to learn what else it waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub waiting_for: Option<crate::waiting::WaitingFor>,
}

/// A problem with a request that the gate accepted.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct FieldWarning {
    /// The JSON path of the field.
    pub field: String,
    /// A human-readable explanation.
    pub message: String,
}

/// The response to a submission that was refused as a duplicate. No intent was created.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DuplicateAnswer {
    /// Always `duplicate_blocked`.
    #[schema(value_type = String)]
    pub status: Status,
    /// The earlier intent that a submission repeats.
    #[serde(flatten)]
    pub duplicate: Duplicate,
}

/// The earlier intent that a submission repeats.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Duplicate {
    /// The id of the earlier intent.
    #[serde(default)]
    #[schema(required)]
    pub duplicate_of: String,
    /// The phase of the earlier intent.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// The name of the gate (a set of rules in a policy) that contains the rule.
    #[schema(required)]
    pub gate: Option<String>,
    /// The rule's key in the policy, such as `require_approval_over`.
    pub rule: String,
    /// When the deduplication window ends, after which the same action can be submitted again.
    #[serde(rename = "windowEndsAt")]
    #[schema(required, format = DateTime)]
    pub window_ends_at: Option<String>,
    /// Why the submission is a duplicate.
    pub block_reason: String,
    /// Present if the request repeats a write that this rollback has undone, or may have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub undone_by: Option<String>,
    /// Problems that the gate found in the request, although it accepted the request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<FieldWarning>,
    /// The older fields of the refusal of a duplicate.
    #[serde(flatten)]
    pub legacy: LegacyDuplicate,
}

/// The response to one line of a batch: an intent, a duplicate or an error.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct BatchLine {
    /// The HTTP status that the line would get as a single request.
    pub status: u16,
    /// Present if the line was a retry, and this is the stored response to the original request.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub idempotency_replayed: bool,
    /// The number of seconds to wait before a retry.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub retry_after: Option<u32>,
    /// The index of the entry in the replicated log.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub gate_index: Option<u64>,
    /// The leader's Raft term.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub gate_term: Option<u64>,
    /// The `status` field that the response body would have if the line were sent as a single
    /// request.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub answer_status: Option<String>,
    /// The fields that a single submission and a line of a batch share.
    #[serde(flatten)]
    pub intent: Option<Submitted>,
    /// The earlier intent that a submission repeats.
    #[serde(flatten)]
    pub duplicate: Option<Duplicate>,
    /// An error. Its code determines which of the optional fields are present.
    #[serde(flatten)]
    pub problem: Option<Problem>,
}

/// What the gate knows of a `Gate-Call-Key`.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, ToSchema)]
pub struct CallKey {
    /// Whether a submit of this agent has used the key, and the key has not expired.
    pub taken: bool,
}
