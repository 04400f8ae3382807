//! The queue of held intents. Amounts are exact decimal strings.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::payloads::Description;
use crate::people::PersonRef;

/// A page of held intents, grouped by kind.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Queue {
    /// The number of held intents.
    pub held: u64,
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

/// The held intents of one kind.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct QueueGroup {
    /// The digest that identifies the kind.
    pub kind: String,
    /// The number of intents.
    pub count: usize,
    /// How many of them the caller may approve.
    pub may_approve: usize,
    /// How many the caller may approve as a delegate.
    pub may_approve_on_behalf: usize,
    /// How many the caller has approved.
    pub you_approved: usize,
    /// How many repeat another intent.
    pub repeats: usize,
    /// How many are equal to a rejected request.
    #[serde(default)]
    #[schema(required)]
    pub rejected_before: usize,
    /// Whether a standing approval can cover intents of this kind.
    #[serde(default)]
    #[schema(required)]
    pub is_coverable: bool,
    /// The operations that the payloads name.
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
    /// What the agent wants to do. The default is the resource.
    pub action: String,
    /// What caused the action. Gates can match it.
    #[schema(required)]
    pub trigger: Option<String>,
    /// The rules that hold the intents.
    pub rules: Vec<QueueRule>,
    /// The first fields of the payloads.
    pub fields: Vec<String>,
    /// The number of different fields.
    pub fields_total: usize,
    /// How much an approval would change.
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
    /// When the first intent expires.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// Up to three of the intents.
    pub sample: Vec<QueueIntent>,
}

/// A rule that holds the intents of a group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct QueueRule {
    /// The rule's key in the policy, such as `require_approval_over`.
    pub rule: String,
    /// The gate that has the rule.
    #[schema(required)]
    pub gate: Option<String>,
    /// An explanation for people.
    pub message: String,
}

/// A page of held intents. The filter `kind` adds a comparison of their values.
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
    /// A short description of an intent for people.
    #[serde(flatten)]
    pub description: Description,
    /// Whether the key fields show every important value in full.
    #[serde(default)]
    #[schema(required)]
    pub has_all_key_values: bool,
    /// The digest that identifies the kind.
    pub kind: String,
    /// Identifies what a reviewer sees. Send it as `digest` with a decision.
    pub approval_digest: String,
    /// The name of the agent.
    #[schema(required)]
    pub agent_name: Option<String>,
    /// What the agent wants to write to, such as `crm.contacts`.
    pub resource: String,
    /// What the agent wants to do. The default is the resource.
    pub action: String,
    /// What caused the action. Gates can match it.
    #[schema(required)]
    pub trigger: Option<String>,
    /// When it was created.
    #[schema(format = DateTime)]
    pub created_at: String,
    /// When the intent expires.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// How much an approval would change.
    pub impact: Impact,
    /// The number of approvals so far.
    pub votes: u32,
    /// The number of approvals that a held intent needs.
    pub required_approvals: u32,
    /// Whether the caller has approved.
    pub you_approved: bool,
    /// Whether the caller may approve in their own name.
    pub may_approve: bool,
    /// The reviewers in whose place the caller may approve.
    pub on_behalf_of: Vec<PersonRef>,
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
    /// The amounts that are unusual for this kind.
    #[serde(default)]
    #[schema(required)]
    pub outliers: Vec<Outlier>,
    /// Examples of the values of each field.
    #[schema(value_type = HashMap<String, String>)]
    pub values: Map<String, Value>,
}

/// How much intents would change. A number is null if it is not known.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Impact {
    /// The number of records.
    #[schema(required)]
    pub records: Option<u64>,
    /// The number of values that would change.
    #[schema(required)]
    pub changed_fields: Option<u64>,
    /// The number of values that would be emptied.
    pub cleared_fields: u64,
    /// The number of records that the target does not have.
    pub missing_records: u64,
    /// The number of unfilled placeholders.
    pub template_errors: u64,
    /// The state of the preview.
    pub preview: String,
}

/// One amount in all intents of a group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct GroupAmount {
    /// The path of the field.
    pub field: String,
    /// The currency of the amount.
    #[schema(required)]
    pub currency: Option<String>,
    /// The number of intents that have the amount.
    pub intents: usize,
    /// The number of intents in which the gate cannot read it.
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

/// One amount in the records of one intent.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct IntentAmount {
    /// The path of the field.
    pub field: String,
    /// The currency of the amount.
    #[schema(required)]
    pub currency: Option<String>,
    /// The sum of the values.
    #[schema(required)]
    pub total: Option<String>,
    /// The smallest value.
    pub smallest: String,
    /// The largest value.
    pub largest: String,
}

/// An amount that is unusual for its group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Outlier {
    /// The path of the field.
    pub field: String,
    /// The currency of the amount.
    #[schema(required)]
    pub currency: Option<String>,
    /// One of `high`, `low` and `unread`.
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
    /// Whether there may be more values than that.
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
