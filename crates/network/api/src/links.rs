//! Single-use approval links.

use serde::{Deserialize, Serialize};
use serde_json::Number;
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::approvals::RejectedBefore;
use crate::decisions::{Budget, Lookups};
use crate::enums::{Outcome, Phase};
use crate::legacy::members::{LegacyExpiry, LegacyLinkView};
use crate::payloads::{Description, DiffSummary, PayloadChanges, PayloadView, Preview};

/// A link with which its holder can approve or reject one intent without an API key.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ApprovalLink {
    /// The secret token of the link.
    #[serde(rename = "approvalLinkToken")]
    pub approval_link_token: String,
    /// The id of the intent.
    #[serde(rename = "intentId")]
    pub intent_id: String,
    /// When the link expires.
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// The path of the link in the API.
    pub path: String,
    /// The path of the link on the review page.
    pub page: String,
    /// The older name of `expires_at`.
    #[serde(flatten)]
    pub legacy: LegacyExpiry,
}

/// An intent as it is shown to the holder of an approval link.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LinkView {
    /// The id of the intent.
    #[serde(rename = "intentId")]
    pub intent_id: String,
    /// The intent's resource.
    pub destination: String,
    /// The name of the action that the agent wants to perform. The default is the name of the
    /// resource.
    pub action: String,
    /// The type of operation, such as `write` or `send`. A policy can apply rules to one trigger
    /// only.
    #[schema(required)]
    pub trigger: Option<String>,
    /// The person for whom the agent acts.
    #[schema(required)]
    pub on_behalf_of: Option<String>,
    /// Whether an agent that verifies users has authenticated the person in `on_behalf_of`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub on_behalf_of_verified: bool,
    /// The number of records, if the gate can count them.
    #[schema(required)]
    pub record_count: Option<u64>,
    /// Why its SQL statement cannot be undone completely, if it has such a statement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub irreversible_reason: Option<String>,
    /// The named policy that the agent asked for.
    #[schema(required)]
    pub policy: Option<String>,
    /// The estimated risk, from 0 to 1.
    #[serde(rename = "riskScore")]
    #[schema(value_type = f64)]
    pub risk_score: Number,
    /// The risk category that corresponds to `risk_score`.
    #[serde(rename = "riskLevel")]
    pub risk_level: String,
    /// When the intent expires.
    #[serde(rename = "expiresAt")]
    #[schema(format = DateTime)]
    pub expires_at: String,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// The revision of the payload. The agent's own payload is revision 1.
    pub revision: u32,
    /// A hash of the content that a reviewer sees. Send it as `digest` when you approve or reject
    /// the intent.
    pub approval_digest: String,
    /// The number of records: the number that the agent declared or the number that the gate
    /// counted, whichever is larger.
    #[schema(required)]
    pub estimated_records: Option<u64>,
    /// The message of the most severe rule result.
    #[schema(required)]
    pub reason_detail: Option<String>,
    /// The results of the policy rules, most severe first.
    pub reasons: Vec<LinkReason>,
    /// The state of the preview, in which the gate reads the target's current values to show what
    /// would change.
    pub preview: Preview,
    /// The totals of the changes across all records.
    pub summary: DiffSummary,
    /// The name of the agent.
    #[schema(required)]
    pub agent_name: Option<String>,
    /// The name of the reviewer to whom the link was issued.
    #[schema(required)]
    pub reviewer_name: Option<String>,
    /// The kind of the destination that serves the resource.
    #[schema(required)]
    pub destination_kind: Option<String>,
    /// The id of the intent that this one rolls back.
    #[schema(required)]
    pub undoes: Option<String>,
    /// A short, human-readable description of an intent.
    #[serde(flatten)]
    pub description: Description,
    /// Hints for displaying the payload to a reviewer.
    pub view: PayloadView,
    /// The data that the agent wants to write, as any JSON value.
    #[schema(value_type = Value)]
    pub payload: Box<RawValue>,
    /// The template placeholders, such as `{{first_name}}`, that were left unfilled in the payload.
    pub unfilled: Vec<String>,
    /// What reviewers have changed in the agent's payload.
    #[schema(required)]
    pub revised: Option<PayloadChanges>,
    /// The latest rejection of an intent with the same agent, resource and payload.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub rejected_before: Option<RejectedBefore>,
    /// Additional data that is stored with the intent.
    #[schema(value_type = Value)]
    pub metadata: Box<RawValue>,
    /// Background information from the agent, such as its reason for the call. Rules can read it.
    #[schema(value_type = Value)]
    pub context: Box<RawValue>,
    /// The value of `now` in the rules.
    #[schema(required, format = DateTime)]
    pub judged_at: Option<String>,
    /// The look-ups that the decision used.
    #[schema(required)]
    pub lookups: Option<Lookups>,
    /// The results of repeating the look-ups before execution, if they differed from `lookups`.
    #[schema(required)]
    pub lookups_before_run: Option<Lookups>,
    /// The budgets that the intent counts against.
    pub budgets: Vec<Budget>,
    /// The older fields of an approval link's intent.
    #[serde(flatten)]
    pub legacy: LegacyLinkView,
    /// The old and new values in short, if the gate has read the target.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub changes: Option<crate::changes::ChangeSummary>,
    /// Present and true if the gate makes the write as soon as the intent is allowed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub runs_on_approval: bool,
}

/// The result of a policy rule, without the rule's location in the policy files.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct LinkReason {
    /// The rule's key in the policy, such as `require_approval_over`.
    pub rule: String,
    /// One of `allow`, `hold`, `block` or `duplicate`.
    #[schema(value_type = String)]
    pub outcome: Outcome,
    /// A human-readable explanation.
    pub message: String,
    /// The reason as a plain sentence for reviewers. Its wording may change with any release.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub sentence: Option<String>,
}
