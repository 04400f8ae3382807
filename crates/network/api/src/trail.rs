//! The events of one intent.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::approvals::Evidence;
use crate::audit::Redaction;
use crate::common::present;
use crate::legacy::members::LegacyProposalId;

/// A page of the events of one intent.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditTrail {
    /// The id of the intent.
    #[serde(rename = "intentId")]
    pub intent_id: String,
    /// The number of items in this response.
    pub count: usize,
    /// The events, oldest first.
    pub events: Vec<AuditEvent>,
    /// Whether there are more events.
    pub truncated: bool,
    /// Send this as `after` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<u64>,
    /// The signed record of the reviewers' decision, if people decided.
    #[schema(required)]
    pub approval_evidence: Option<Evidence>,
    /// Present if the intent's payload and texts were erased.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub redacted: Option<Redaction>,
    /// The older name of `intentId`.
    #[serde(flatten)]
    pub legacy: LegacyProposalId,
}

/// An event in an intent's history. One audit log entry can produce several events.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AuditEvent {
    /// The id of the event.
    pub id: String,
    /// The id of the intent.
    pub proposal_id: String,
    /// The kind of event.
    pub event_type: String,
    /// The name of whoever caused the event.
    pub actor: String,
    /// The details, whose fields depend on `event_type`.
    pub metadata: EventDetails,
    /// When the event was recorded.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// The sequence number of the entry in the audit log.
    pub sequence: u64,
    /// The index of the entry in the replicated log.
    pub index: u64,
}

/// The details of an event. Its type determines which fields are present.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct EventDetails {
    /// The fields that the event shares with its entry in the audit log.
    #[serde(flatten)]
    #[schema(value_type = HashMap<String, Value>)]
    pub leaf: Map<String, Value>,
    /// The earlier state of the request for approval.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub previous: Option<String>,
    /// The new state of the request for approval.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub next: Option<String>,
    /// The name of the gate (a set of rules in a policy) that contains the rule.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub gate: Option<Option<String>>,
    /// The rule's key in the policy, such as `require_approval_over`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub rule: Option<String>,
    /// The name of whoever approved.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub approver: Option<String>,
    /// When the approval link expires.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    pub expires_at: Option<String>,
    /// The id of the reviewer to whom the link was issued.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub issued_to: Option<Option<String>>,
    /// The id of the execution order.
    #[serde(rename = "executionId", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub execution_id: Option<String>,
    /// A free-form label for how the execution order is run, such as `runner_exec`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub mode: Option<String>,
    /// The number of this attempt, counted from 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub attempt: Option<u32>,
    /// A fencing token: a number that increases with each order, so that a target can refuse an
    /// outdated attempt.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub fence: Option<u64>,
    /// The outcome that was reported too late.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub said: Option<String>,
    /// The intent's resource.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub destination: Option<String>,
    /// The named policy that the agent asked for.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub policy: Option<Option<String>>,
    /// The person for whom the agent acts.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub on_behalf_of: Option<Option<String>>,
    /// The type of operation, such as `write` or `send`. A policy can apply rules to one trigger
    /// only.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub trigger: Option<Option<String>>,
    /// Present if policy allowed the intent without a review.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub auto: Option<bool>,
    /// The status that resulted from evaluating the policies, or the result of the execution.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Value>)]
    pub result: Option<Option<Value>>,
    /// The outcome of the decision or the execution.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub outcome: Option<Option<String>>,
    /// How much a failed execution changed at the target: `none`, `partial` or `unknown`.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub effect: Option<Option<String>>,
    /// `ruled_out` if earlier attempts are known to have had no effect.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub earlier_attempts: Option<String>,
    /// The number of approvals so far.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub votes: Option<u32>,
    /// The number of approvals that are needed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub required: Option<u32>,
    /// The reason, which is recorded in the audit log.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub reason: Option<Option<String>>,
    /// The version of the policies that the intent was evaluated against.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub policy_version: Option<u64>,
    /// The approval digest at the time of the event.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub approval_digest: Option<Option<String>>,
    /// The names of the reviewers who have approved.
    #[serde(rename = "votedBy", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub voted_by: Option<Vec<String>>,
    /// The name of whoever rejected.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub rejector: Option<String>,
    /// Always `reject`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub on_no_response: Option<String>,
    /// The id of the rollback.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub rollback: Option<String>,
    /// The id of the webhook.
    #[serde(rename = "webhookId", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub webhook_id: Option<String>,
    /// The id of the delivery.
    #[serde(rename = "deliveryId", skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub delivery_id: Option<String>,
    /// The notification channel, or the interface through which the reviewer decided.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub channel: Option<Option<String>>,
    /// The event that the notification is about.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub event: Option<String>,
    /// The number of attempts so far.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub attempts: Option<u32>,
    /// Why the delivery failed.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub error: Option<Option<String>>,
    /// Present if the intent's payload and texts were erased.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub redacted: Option<Redaction>,
}
