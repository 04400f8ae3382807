//! The queue of held intents. Amounts are exact decimal strings.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::payloads::Description;
use crate::people::PersonRef;

/// A page of held intents, grouped by kind. Intents are of the same kind if they have the same
/// agent, resource, rules, fields and operations.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Queue {
    /// The number of held intents.
    pub held: u64,
    /// The number of held intents that the caller may not see, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restricted: Option<usize>,
    /// The number of intents that match the filters.
    pub matching: usize,
    /// The number of held intents that the gate has not grouped yet.
    pub unsorted: usize,
    /// The number of groups.
    pub total: usize,
    /// Send this as `after` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<usize>,
    /// The groups of this page.
    pub groups: Vec<QueueGroup>,
}

/// A group of similar held intents, called a kind.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct QueueGroup {
    /// The digest that identifies the group of similar intents.
    pub kind: String,
    /// The number of intents.
    pub count: usize,
    /// The number of intents in the group that the caller may approve.
    pub may_approve: usize,
    /// The number of intents in the group that the caller may approve as a delegate.
    pub may_approve_on_behalf: usize,
    /// The number of intents in the group that the caller has approved.
    pub you_approved: usize,
    /// The number of intents in the group that repeat another intent.
    pub repeats: usize,
    /// The number of intents in the group that are equal to a previously rejected intent.
    #[serde(default)]
    #[schema(required)]
    pub rejected_before: usize,
    /// Whether intents like this can be approved in advance with a standing approval.
    #[serde(default)]
    #[schema(required)]
    pub is_coverable: bool,
    /// The operations that the payloads request.
    #[serde(default)]
    #[schema(required)]
    pub operations: Vec<String>,
    /// The id of the agent.
    pub agent_id: String,
    /// The name of the agent.
    #[schema(required)]
    pub agent_name: Option<String>,
    /// What the agent wants to write to, such as `crm.contacts`.
    pub resource: String,
    /// The name of the action that the agent wants to perform. The default is the name of the
    /// resource.
    pub action: String,
    /// The type of operation, such as `write` or `send`. A policy can apply rules to one trigger
    /// only.
    #[schema(required)]
    pub trigger: Option<String>,
    /// The policy rules that caused the intents to be held.
    pub rules: Vec<QueueRule>,
    /// The first fields of the payloads.
    pub fields: Vec<String>,
    /// The number of different fields.
    pub fields_total: usize,
    /// How much data would change at the target after approval.
    pub impact: Impact,
    /// The totals and ranges of the amounts in the payloads.
    #[serde(default)]
    #[schema(required)]
    pub amounts: Vec<GroupAmount>,
    /// How many intents have an unusual amount.
    #[serde(default)]
    #[schema(required)]
    pub outliers: usize,
    /// When the oldest intent was submitted.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// The earliest expiry time of the intents in the group.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// Up to three of the intents.
    pub sample: Vec<QueueIntent>,
    /// How the numbers of the intents change, if the gate has read their target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub changes: Option<crate::changes::GroupChanges>,
}

/// A policy rule that caused the intents of a group to be held.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct QueueRule {
    /// The rule's key in the policy, such as `require_approval_over`.
    pub rule: String,
    /// The name of the gate (a set of rules in a policy) that contains the rule.
    #[schema(required)]
    pub gate: Option<String>,
    /// A human-readable explanation.
    pub message: String,
    /// The policy file that contains the rule.
    #[serde(default)]
    #[schema(required)]
    pub file: Option<String>,
    /// The line number in `file`, counted from 1.
    #[serde(default)]
    #[schema(required)]
    pub line: Option<u32>,
    /// The version of the policies to which `file` and `line` refer.
    #[serde(default)]
    #[schema(required)]
    pub policy_version: u64,
    /// The reason as a plain sentence for reviewers. Its wording may change with any release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub sentence: Option<String>,
}

/// A page of held intents. If you filter by `kind`, the page also shows how their payloads differ.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct QueueIntents {
    /// The number of intents that match the filters.
    pub total: usize,
    /// The number of held intents that the gate has not grouped yet.
    pub unsorted: usize,
    /// Send this as `after` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<usize>,
    /// The intents of this page.
    pub intents: Vec<QueueIntent>,
    /// The fields whose values differ between the intents.
    pub differs: Vec<DifferingField>,
    /// The fields that have the same value in every intent.
    #[schema(value_type = HashMap<String, String>)]
    pub same: Map<String, Value>,
    /// The totals and ranges of the amounts in the payloads.
    #[serde(default)]
    #[schema(required)]
    pub amounts: Vec<GroupAmount>,
    /// Whether the payloads have more amounts than are listed.
    #[serde(default)]
    #[schema(required)]
    pub more_amounts: bool,
}

/// A held intent as one reviewer sees it.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct QueueIntent {
    /// The id of the intent.
    pub id: String,
    /// A short, human-readable description of an intent.
    #[serde(flatten)]
    pub description: Description,
    /// Whether `key_fields` shows every important payload value in full.
    #[serde(default)]
    #[schema(required)]
    pub has_all_key_values: bool,
    /// The digest that identifies the group of similar intents.
    pub kind: String,
    /// A hash of the content that a reviewer sees. Send it as `digest` when you approve or reject
    /// the intent.
    pub approval_digest: String,
    /// What has to happen next.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub waiting_for: Option<crate::waiting::WaitingFor>,
    /// The name of the agent.
    #[schema(required)]
    pub agent_name: Option<String>,
    /// What the agent wants to write to, such as `crm.contacts`.
    pub resource: String,
    /// The name of the action that the agent wants to perform. The default is the name of the
    /// resource.
    pub action: String,
    /// The type of operation, such as `write` or `send`. A policy can apply rules to one trigger
    /// only.
    #[schema(required)]
    pub trigger: Option<String>,
    /// When the intent was created.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// When the intent expires.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// How much data would change at the target after approval.
    pub impact: Impact,
    /// The number of approvals so far.
    pub votes: u32,
    /// The number of approvals that a held intent needs.
    pub required_approvals: u32,
    /// Whether the caller has approved.
    pub you_approved: bool,
    /// Whether the caller may approve without using a delegation.
    pub may_approve: bool,
    /// Present and true if the caller's approval would be the confirmation of the agent's owner.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub may_confirm: Option<bool>,
    /// The reviewers on whose behalf the caller may approve as a delegate.
    pub on_behalf_of: Vec<PersonRef>,
    /// The user for whom the agent acts, if the agent has verified them.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub verified_user: Option<String>,
    /// The id of the equal intent that this one repeats.
    #[schema(required)]
    pub repeats: Option<String>,
    /// The id of an equal intent that was rejected.
    #[schema(required)]
    pub rejected_before: Option<String>,
    /// The totals and ranges of the amounts in the payloads.
    #[serde(default)]
    #[schema(required)]
    pub amounts: Vec<IntentAmount>,
    /// The amounts that are unusual compared with similar held intents.
    #[serde(default)]
    #[schema(required)]
    pub outliers: Vec<Outlier>,
    /// Examples of the values of each field.
    #[schema(value_type = HashMap<String, String>)]
    pub values: Map<String, Value>,
    /// The old and new values in short, if the gate has read the target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub changes: Option<crate::changes::ChangeSummary>,
    /// The changes that are unusually large compared with those of similar held intents.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unusual_changes: Vec<crate::changes::ValueChange>,
    /// Present and true if the gate makes the write as soon as the intent is allowed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub runs_on_approval: bool,
}

/// How much data the intents would change. A count is null if it is not known.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Impact {
    /// The number of records.
    #[schema(required)]
    pub records: Option<u64>,
    /// The number of values that would change.
    #[schema(required)]
    pub changed_fields: Option<u64>,
    /// The number of values that would be emptied. It is a lower bound if `changed_fields` is null.
    pub cleared_fields: u64,
    /// The number of records that the target does not have.
    pub missing_records: u64,
    /// The number of unfilled placeholders.
    pub template_errors: u64,
    /// The state of the preview.
    pub preview: String,
}

/// Statistics for one numeric payload field, such as a refund amount, across the intents of a
/// group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct GroupAmount {
    /// The path of the field.
    pub field: String,
    /// The declared currency, or else the one that the payload names near the field.
    #[schema(required)]
    pub currency: Option<String>,
    /// The decimal places of the currency, if this is the declared amount, in major units. Without
    /// `decimals`, the numbers are as they were sent, and may be cents or no money at all.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub decimals: Option<u32>,
    /// The number of intents that contain the field.
    pub intents: usize,
    /// The number of intents in which the value is not clearly a number, such as `"58k"`.
    pub unread: usize,
    /// The sum of the values.
    #[schema(required)]
    pub total: Option<String>,
    /// The smallest value.
    pub smallest: String,
    /// The median in the group.
    pub median: String,
    /// The largest value.
    pub largest: String,
}

/// Statistics for one numeric payload field across the records of one intent.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct IntentAmount {
    /// The path of the field.
    pub field: String,
    /// The declared currency, or else the one that the payload names near the field.
    #[schema(required)]
    pub currency: Option<String>,
    /// The decimal places of the currency, if this is the declared amount, in major units. Without
    /// `decimals`, the numbers are as they were sent, and may be cents or no money at all.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub decimals: Option<u32>,
    /// The sum of the values.
    #[schema(required)]
    pub total: Option<String>,
    /// The smallest value.
    pub smallest: String,
    /// The largest value.
    pub largest: String,
}

/// An amount that is unusual compared with similar held intents.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Outlier {
    /// The path of the field.
    pub field: String,
    /// The declared currency, or else the one that the payload names near the field.
    #[schema(required)]
    pub currency: Option<String>,
    /// The decimal places of the currency, if this is the declared amount, in major units. Without
    /// `decimals`, the numbers are as they were sent, and may be cents or no money at all.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub decimals: Option<u32>,
    /// Why the amount is unusual: `high`, `low`, or `unread` if it is not clearly a number.
    pub direction: String,
    /// The unusual value.
    #[schema(required)]
    pub value: Option<String>,
    /// The median in the group.
    #[schema(required)]
    pub median: Option<String>,
}

/// A field whose values differ within a group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DifferingField {
    /// The path of the field.
    pub field: String,
    /// The number of different values that the gate has seen.
    pub distinct: usize,
    /// Whether the field may have more different values than `distinct` reports.
    pub may_have_more: bool,
    /// Up to three of the values.
    pub examples: Vec<String>,
    /// The largest value.
    #[schema(required)]
    pub largest: Option<String>,
    /// The smallest value.
    #[schema(required)]
    pub smallest: Option<String>,
}
