//! Reading and listing intents.

use serde::{Deserialize, Serialize};
use serde_json::Number;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::approvals::{
    ApprovalProgress, Decided, Evidence, RejectedBefore, TooFewApprovers, Vote,
};
use crate::audit::Redaction;
use crate::common::present;
use crate::decisions::{Budget, Lookups, Reason};
use crate::destinations::CarriedOutBy;
use crate::enums::{Effect, Phase, Status};
use crate::legacy::members::{LegacyIntent, LegacyIntentDetail};
use crate::payloads::{Description, PayloadChanges, PayloadView, Preview};
use crate::rollbacks::RollbackResult;
use crate::trail::AuditEvent;

/// The fields that an intent has both in a list and on its own.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct IntentSummary {
    /// The id of the intent.
    pub id: String,
    /// The id of the agent that submitted the intent.
    pub sender_agent_id: String,
    /// The agent's reference to a file. The gate never opens it.
    #[schema(required)]
    pub payload_path: Option<String>,
    /// The SHA-256 digest of the payload.
    #[schema(required)]
    pub payload_hash: Option<String>,
    /// The format of the payload, such as `json` or `csv`.
    #[schema(required)]
    pub payload_type: Option<String>,
    /// The named policy that the agent asked for.
    #[schema(required)]
    pub policy_id: Option<String>,
    /// The status of the intent, such as `pending_approval` or `approved`. It is less specific than
    /// the phase.
    #[schema(value_type = String)]
    pub status: Status,
    /// Why the intent was held or stopped.
    #[schema(required)]
    pub block_reason: Option<String>,
    /// When the intent was created.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// When the intent expires.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// Whether the reviewer asked the agent to change the intent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub changes_requested: bool,
    /// The person for whom the agent acts.
    #[schema(required)]
    pub on_behalf_of: Option<String>,
    /// Whether an agent that verifies users has authenticated the person in `on_behalf_of`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub on_behalf_of_verified: bool,
    /// The W3C trace context of the submission, if it had one. Spans that name it as their parent
    /// continue the intent's trace.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub traceparent: Option<String>,
    /// The conversation or job that the agent has named, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub run: Option<String>,
    /// A deduplication key. The gate refuses another intent with the same key as a duplicate.
    #[schema(required)]
    pub idempotency_key: Option<String>,
    /// The estimated risk, from 0 to 1.
    #[schema(value_type = f64)]
    pub risk_score: Number,
    /// The risk category that corresponds to `risk_score`.
    pub risk_level: String,
    /// The agent's labels for sensitive data, as a JSON array encoded in a string.
    pub sensitivity_tags: String,
    /// The number of records: the number that the agent declared or the number that the gate
    /// counted, whichever is larger.
    #[schema(required)]
    pub estimated_records: Option<u64>,
    /// The agent's estimate of the action's value, in US dollars.
    #[schema(value_type = Option<f64>, required)]
    pub estimated_value_usd: Option<Number>,
    /// The name of the action that the agent wants to perform. The default is the name of the
    /// resource.
    pub action: String,
    /// When the intent was allowed.
    #[schema(required, format = DateTime)]
    pub approved_at: Option<String>,
    /// The id that appears as `responds_to` in the intent's approval evidence.
    pub message_id: String,
    /// When the intent's approval links expire.
    #[schema(required)]
    pub approval_link_expires_at: Option<LinkTime>,
    /// When an approval link was used.
    #[schema(required)]
    pub approval_link_used_at: Option<LinkTime>,
    /// The typed profile (metadata schema) of the intent.
    #[schema(required)]
    pub profile_id: Option<String>,
    /// The digest of the fields that the profile requires.
    #[schema(required)]
    pub profile_fields_hash: Option<String>,
    /// The number of approvals that a held intent needs.
    pub required_approvals: u32,
    /// Present and true while the intent is held and the policy lets the agent's owner confirm it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub owner_may_confirm: Option<bool>,
    /// The id of the standing approval that allowed the intent.
    #[schema(required)]
    pub standing_approval_id: Option<String>,
    /// Whether an approval link was issued.
    pub has_approval_link: bool,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// The revision of the payload. The agent's own payload is revision 1.
    pub revision: u32,
    /// What the agent wants to write to, such as `crm.contacts`.
    pub resource: String,
    /// The type of operation, such as `write` or `send`. A policy can apply rules to one trigger
    /// only.
    #[schema(required)]
    pub trigger: Option<String>,
    /// The number of records, if the gate can count them.
    #[schema(required)]
    pub record_count: Option<u64>,
    /// How the gate counted the records.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub counted: Option<String>,
    /// A hash of the content that a reviewer sees. Send it as `digest` when you approve or reject
    /// the intent.
    pub approval_digest: String,
    /// The version of the policies that the intent was evaluated against.
    pub policy_version: u64,
    /// A code for the most severe rule result.
    pub reason_code: String,
    /// The message of the most severe rule result.
    #[schema(required)]
    pub reason_detail: Option<String>,
    /// How much a failed execution changed at the target: `none`, `partial` or `unknown`.
    #[schema(value_type = Option<String>, required)]
    pub effect: Option<Effect>,
    /// When the intent last changed.
    #[schema(format = DateTime)]
    pub changed_at: String,
    /// Present if the intent's payload and texts were erased.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub redacted: Option<Redaction>,
    /// The older fields of an intent.
    #[serde(flatten)]
    pub legacy: LegacyIntent,
}

/// When an approval link expires or was used. The format depends on the route.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
pub enum LinkTime {
    /// An RFC 3339 time, returned when you read a single intent.
    Text(String),
    /// Milliseconds since the Unix epoch, returned when you list intents.
    UnixMs(u64),
}

/// An intent with its payload, its approvals and its audit trail. Agents do not see look-ups and
/// budgets.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Intent {
    /// The fields that an intent has both in a list and on its own.
    #[serde(flatten)]
    pub summary: IntentSummary,
    /// A short, human-readable description of an intent.
    #[serde(flatten)]
    pub description: Description,
    /// Hints for displaying the payload to a reviewer.
    #[serde(default)]
    #[schema(required)]
    pub view: PayloadView,
    /// The data that the agent wants to write, as any JSON value.
    #[schema(value_type = Value)]
    pub payload: Box<RawValue>,
    /// What reviewers have changed in the agent's payload.
    #[schema(required)]
    pub revised: Option<PayloadChanges>,
    /// Additional data that is stored with the intent.
    #[schema(value_type = Value)]
    pub metadata: Box<RawValue>,
    /// Background information from the agent, such as its reason for the call. Rules can read it.
    #[schema(value_type = Value)]
    #[serde(default)]
    #[schema(required)]
    pub context: Box<RawValue>,
    /// The value of `now` in the rules.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub judged_at: Option<Option<String>>,
    /// The look-ups that the decision used.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Lookups>)]
    pub lookups: Option<Option<Lookups>>,
    /// The results of repeating the look-ups before execution, if they differed from `lookups`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Lookups>)]
    pub lookups_before_run: Option<Option<Lookups>>,
    /// The budgets that the intent counts against.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub budgets: Option<Vec<Budget>>,
    /// What the gates in shadow mode said, if any matched. Agents do not get it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub shadow: Option<crate::decisions::ShadowDecision>,
    /// The typed profile (metadata schema) of the intent.
    #[schema(required)]
    pub profile: Option<String>,
    /// A one-sentence summary of the action, if the intent has a typed profile (metadata schema).
    #[serde(rename = "profileSummary")]
    #[schema(required)]
    pub profile_summary: Option<String>,
    /// The results of the policy rules, most severe first.
    pub reasons: Vec<Reason>,
    /// For each of `reasons`, a plain sentence for reviewers. Their wording may change with any
    /// release.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reason_sentences: Vec<String>,
    /// The approvals that count towards the required number.
    pub votes: Vec<Vote>,
    /// The approvals that no longer count, because their reviewers have lost the right to approve.
    #[serde(default)]
    #[schema(required)]
    pub void_votes: Vec<Vote>,
    /// Present if too few people are able to approve.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub too_few_approvers: Option<TooFewApprovers>,
    /// The progress of the approval, while the intent is held.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub approval: Option<ApprovalProgress>,
    /// Whether the gate would accept the caller's approval.
    #[serde(default)]
    #[schema(required)]
    pub you_may_approve: bool,
    /// Whether the caller can ask the agent for changes.
    #[serde(default)]
    #[schema(required)]
    pub may_request_changes: bool,
    /// Whether intents like this can be approved in advance with a standing approval.
    #[serde(default)]
    #[schema(required)]
    pub is_coverable: bool,
    /// Present and true if the rest of the intent's run can be approved in advance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_run_coverable: Option<bool>,
    /// Why the caller cannot approve.
    #[schema(required)]
    pub why_not: Option<String>,
    /// Who ended the review, and when.
    #[schema(required)]
    pub decided: Option<Decided>,
    /// What has to happen next. It is absent once the intent has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub waiting_for: Option<crate::waiting::WaitingFor>,
    /// Why the intent cannot run yet even if it is approved, such as `frozen`.
    #[schema(required)]
    pub held_back: Option<String>,
    /// The failure that opened the circuit breaker, if `held_back` is `destination_paused`. An
    /// agent gets it only for a `postgres` destination.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub pause_reason: Option<String>,
    /// The id of the freeze that prevents the execution.
    #[schema(required)]
    pub frozen_by: Option<String>,
    /// The id of the execution order.
    #[schema(required)]
    pub execution_id: Option<String>,
    /// Whether the write is paused between two records, so that it can still be cancelled. It is
    /// present if it is true.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused_halfway: bool,
    /// The number of attempts so far.
    pub attempts: u32,
    /// The destination that is configured for the intent's resource. It is null if the caller is an
    /// agent.
    #[schema(required)]
    pub carried_out_by: Option<CarriedOutBy>,
    /// Present while the intent is open, if the gate carries it out by itself once it is allowed.
    /// The caller does not need to do anything, and a repeated request could write a second time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub runs_on_approval: bool,
    /// Present while the intent is open, if the gate carries it out, but only after a request to
    /// its `execute` route.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub runs_on_request: bool,
    /// The id of the intent that this one rolls back.
    #[schema(required)]
    pub undoes: Option<String>,
    /// The id of the intent that rolls this one back.
    #[schema(required)]
    pub rolled_back_by: Option<String>,
    /// The id of a rollback that has undone some or all of this write, or may have. Unlike
    /// `rolled_back_by`, it ignores rollbacks that have not started, and counts partial failures.
    /// After a cluster is restored, it can be the id of an undo that was running.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub undone_by: Option<String>,
    /// What this intent has restored, if it is a rollback of records that has succeeded or failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub rollback_result: Option<RollbackResult>,
    /// Other intents of the same agent that have the same content and were held at the same time.
    #[serde(default)]
    #[schema(required)]
    pub equal_intents: Vec<EqualIntent>,
    /// The latest rejection of an intent with the same agent, resource and payload.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub rejected_before: Option<RejectedBefore>,
    /// The state of the preview, in which the gate reads the target's current values to show what
    /// would change.
    #[schema(required)]
    pub preview: Option<Preview>,
    /// The signed record of the reviewers' decision, if people decided.
    #[schema(required)]
    pub approval_evidence: Option<Evidence>,
    /// The first events of the intent, oldest first.
    #[serde(rename = "auditTrail")]
    pub audit_trail: Vec<AuditEvent>,
    /// If there are more events, send this as `after` to the intent's audit route.
    #[schema(required)]
    pub audit_next: Option<u64>,
    /// The older fields of an intent that lists leave out.
    #[serde(flatten)]
    pub legacy: LegacyIntentDetail,
}

/// The response to `view=status`: the fields that change during an intent's life.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct IntentStatus {
    /// The id of the intent.
    pub id: String,
    /// The status of the intent, such as `pending_approval` or `approved`. It is less specific than
    /// the phase.
    #[schema(value_type = String)]
    pub status: Status,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// The revision of the payload. The agent's own payload is revision 1.
    pub revision: u32,
    /// When the intent expires.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// What has to happen next. It is absent once the intent has ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub waiting_for: Option<crate::waiting::WaitingFor>,
    /// Why the intent cannot run yet even if it is approved, such as `frozen`.
    #[schema(required)]
    pub held_back: Option<String>,
    /// The id of the freeze that prevents the execution.
    #[schema(required)]
    pub frozen_by: Option<String>,
    /// The id of the execution order.
    #[schema(required)]
    pub execution_id: Option<String>,
    /// How much a failed execution changed at the target: `none`, `partial` or `unknown`.
    #[schema(value_type = Option<String>, required)]
    pub effect: Option<Effect>,
}

/// The response to `view=commitments`: the data needed to check the salted hashes (commitments) in
/// the intent's audit entries.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Commitments {
    /// The id of the intent.
    pub intent_id: String,
    /// The salt of the commitments, in hexadecimal. Redaction erases it.
    #[schema(required)]
    pub salt: Option<String>,
    /// The SHA-256 digest of the payload.
    #[schema(required)]
    pub payload_hash: Option<String>,
    /// The context as canonical JSON.
    #[schema(required)]
    pub context: Option<String>,
    /// The results of the intent's look-ups.
    #[serde(default)]
    #[schema(required)]
    pub lookups: Vec<EncodedLookups>,
}

/// The results of look-ups, as the exact bytes that were hashed for the audit log.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct EncodedLookups {
    /// The sequence number of the audit entry that contains a hash of the look-up results.
    pub leaf: u64,
    /// The digest of the look-up results.
    pub digest: String,
    /// The bytes, in base64.
    pub encoded: String,
}

/// Another intent with the same content.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct EqualIntent {
    /// The id of the intent.
    pub id: String,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// The status of the intent, such as `pending_approval` or `approved`. It is less specific than
    /// the phase.
    #[schema(value_type = String)]
    pub status: Status,
}

/// A page of phase changes of the caller's intents.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Changes {
    /// The changes, oldest first.
    pub changes: Vec<Change>,
    /// Send this as `after` to get later changes.
    pub next: u64,
}

/// A change of an intent's phase.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Change {
    /// The sequence number of the entry in the audit log.
    pub sequence: u64,
    /// The index of the entry in the replicated log.
    pub index: u64,
    /// When the change was recorded.
    #[schema(format = DateTime)]
    pub at: String,
    /// The id of the intent.
    pub intent_id: String,
    /// The name of the event.
    pub event: String,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// The status of the intent, such as `pending_approval` or `approved`. It is less specific than
    /// the phase.
    #[schema(value_type = String)]
    pub status: Status,
}

/// The data of a `cursor` event, which keeps an idle stream of changes alive.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ChangeCursor {
    /// Send this as `after` to get later changes.
    pub next: u64,
}
