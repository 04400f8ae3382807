//! What policy has decided about an intent, and why.

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Number, Value};
use utoipa::ToSchema;

use crate::approvals::{Evidence, NamedApproval};
use crate::audit::Redaction;
use crate::common::Diagnostic;
use crate::enums::{LookupStatus, Outcome, Phase, Status};
use crate::legacy::members::LegacyDecision;
use crate::submit::IntentFields;

/// The result of evaluating one policy rule.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Reason {
    /// The name of the gate (a set of rules in a policy) that contains the rule.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub gate: Option<String>,
    /// The named policy that contains the rule.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub policy: Option<String>,
    /// The rule's key in the policy, such as `require_approval_over`.
    pub rule: String,
    /// One of `allow`, `hold`, `block` or `duplicate`.
    #[schema(value_type = String)]
    pub outcome: Outcome,
    /// A human-readable explanation.
    pub message: String,
    /// The policy file that contains the rule.
    #[schema(required)]
    pub file: Option<String>,
    /// The line number in `file`, counted from 1.
    #[schema(required)]
    pub line: Option<u32>,
    /// The first places in the payload that the rule matched.
    pub hits: Vec<Hit>,
    /// The number of places that the rule matched.
    pub hits_total: u64,
    /// Present and true if the reason only says that a rule's expression could not be evaluated.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub evaluation_failed: Option<bool>,
}

/// What the gates in shadow mode would have decided. None of it was enforced.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ShadowDecision {
    /// One of `allow`, `hold`, `block` or `duplicate`.
    #[schema(value_type = String)]
    pub outcome: Outcome,
    /// The rules that objected, most severe first.
    pub reasons: Vec<Reason>,
}

/// A place in a payload that a rule matched.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Hit {
    /// The JSON path of the value.
    pub path: String,
    /// The part of the value that matched.
    pub excerpt: String,
}

/// How the policies decided an intent, rule by rule.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Decision {
    /// The id of the decision.
    pub id: String,
    /// The id of the intent.
    pub intent_id: String,
    /// The status that resulted from evaluating the policies.
    #[schema(value_type = String)]
    pub status: Status,
    /// A code for the most severe rule result.
    pub reason_code: String,
    /// The message of the most severe rule result.
    #[schema(required)]
    pub reason_detail: Option<String>,
    /// The estimated risk, from 0 to 1.
    #[schema(value_type = f64)]
    pub risk_score: Number,
    /// The risk category that corresponds to `risk_score`.
    pub risk_level: String,
    /// The number of approvals that a held intent needs.
    pub required_approvals: u32,
    /// When the policies were evaluated.
    #[schema(format = DateTime)]
    pub evaluated_at: String,
    /// The signed record of the reviewers' decision, if people decided.
    #[schema(required)]
    pub approval_evidence: Option<Evidence>,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// One of `allow`, `hold`, `block` or `duplicate`.
    #[schema(value_type = String)]
    pub outcome: Outcome,
    /// The results of the policy rules, most severe first.
    pub reasons: Vec<Reason>,
    /// Why the intent was held or stopped.
    #[schema(required)]
    pub block_reason: Option<String>,
    /// The version of the policies that the intent was evaluated against.
    pub policy_version: u64,
    /// The digest of the policies that the intent was evaluated against.
    #[schema(required)]
    pub policy_digest: Option<String>,
    /// The digest of the rules that apply to the intent.
    pub rules_digest: String,
    /// A hash of the content that a reviewer sees. Send it as `digest` when you approve or reject
    /// the intent.
    pub approval_digest: String,
    /// The revision of the payload. The agent's own payload is revision 1.
    pub revision: u32,
    /// What contributed to the risk score.
    pub risk_factors: Vec<String>,
    /// Present if the intent's payload and texts were erased.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub redacted: Option<Redaction>,
    /// The older fields of a policy decision.
    #[serde(flatten)]
    pub legacy: LegacyDecision,
}

/// An intent to evaluate without storing it.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct SimulateRequest {
    /// The fields of a new intent other than its payload.
    #[serde(flatten)]
    pub intent: IntentFields,
    /// The data that the agent wants to write, as any JSON value.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Value)]
    pub payload: Option<Box<RawValue>>,
    /// YAML documents by id, to use instead of the active policies.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = HashMap<String, String>)]
    pub policies: Option<Map<String, Value>>,
}

/// How the policies would decide an intent.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Simulation {
    /// One of `allow`, `hold`, `block` or `duplicate`.
    #[schema(value_type = String)]
    pub outcome: Outcome,
    /// The status of the intent, such as `pending_approval` or `approved`. It is less specific than
    /// the phase.
    #[schema(value_type = String)]
    pub status: Status,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// The results of the policy rules, most severe first.
    pub reasons: Vec<Reason>,
    /// The message of the most severe rule result.
    #[schema(required)]
    pub reason_detail: Option<String>,
    /// Why the intent was held or stopped.
    #[schema(required)]
    pub block_reason: Option<String>,
    /// The number of approvals that a held intent needs.
    pub required_approvals: u32,
    /// The approvals whose approvers come from a look-up or a table. Only callers who may read
    /// all intents get them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub named_approvals: Vec<NamedApproval>,
    /// Present and true if the policy would let the agent's owner confirm the intent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub owner_may_confirm: Option<bool>,
    /// Whether any policy covers the intent.
    pub covered: bool,
    /// The number of records, if the gate can count them.
    #[schema(required)]
    pub record_count: Option<u64>,
    /// How the gate counted the records.
    #[schema(required)]
    pub counted: Option<String>,
    /// How the intent would be executed, if a destination is configured for its resource.
    #[schema(required)]
    pub carried_out: Option<SimulatedExecution>,
    /// The version of the active policies, or null if the request supplied its own `policies`.
    #[schema(required)]
    pub policy_version: Option<u64>,
    /// The digest of the policies that the intent was evaluated against.
    pub policy_digest: String,
    /// The number of deduplication windows (periods in which repeats are refused) that the intent
    /// would start.
    pub windows_it_would_open: usize,
    /// The estimated risk, from 0 to 1.
    #[schema(value_type = f64)]
    pub risk_score: Number,
    /// The risk category that corresponds to `risk_score`.
    pub risk_level: String,
    /// Warnings about the `policies` supplied in the request.
    pub warnings: Vec<Diagnostic>,
    /// Always false, because a simulation stores nothing.
    pub stored: bool,
    /// The checks that the simulation skipped, such as `windows` or `standing_approvals`. Each of
    /// them can give a submit another result.
    pub not_consulted: Vec<String>,
    /// A sentence that explains the limitations of the simulation.
    pub note: String,
}

/// How a simulated intent would run.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct SimulatedExecution {
    /// The kind of the destination, such as `http` or `postgres`.
    pub kind: String,
    /// The destination's `execute` setting, which controls when the gate runs an allowed intent. It
    /// is null if the gate does not run the intent itself.
    #[schema(required)]
    pub execute: Option<String>,
}

/// The results of one round of look-ups, in which the gate reads current records from your systems
/// for rules to use.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Lookups {
    /// When the gate read the destination.
    #[schema(format = DateTime)]
    pub read_at: String,
    /// The value of `now` in the rules.
    #[schema(required, format = DateTime)]
    pub now: Option<String>,
    /// The digest of the look-up results.
    pub digest: String,
    /// The sequence number of the audit entry that contains a hash of the look-up results.
    pub leaf: u64,
    /// The result of each look-up.
    pub answers: Vec<Lookup>,
    /// If the intent was held again with other results, the results that it had before.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub previous: Vec<Lookup>,
}

/// The result of one look-up.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Lookup {
    /// The name of the look-up in the policy.
    pub name: String,
    /// The destination that was read.
    pub destination: String,
    /// The keys that were looked up.
    pub keys: Vec<String>,
    /// One of `found`, `not_found` or `failed`.
    #[schema(value_type = String)]
    pub status: LookupStatus,
    /// The record that was found, or null.
    #[schema(value_type = Value)]
    pub value: Box<RawValue>,
    /// Why the read failed.
    #[schema(required)]
    pub error: Option<String>,
    /// JSON pointers to the parts of `value` that an approval is bound to. If one of them changes
    /// before the intent runs, people are asked again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bound: Vec<String>,
}

/// The usage of a budget for one budget key, such as one customer. Amounts are exact decimal
/// strings.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Budget {
    /// The name of the gate (a set of rules in a policy) that contains the rule.
    pub gate: String,
    /// The name of the budget.
    pub budget: String,
    /// The budget key, such as a customer id. It consists of the values of the budget's `per`
    /// expressions.
    #[schema(required)]
    pub key: Option<String>,
    /// The amount that is used in the current window.
    pub used: String,
    /// The amount that the intent adds to the budget's total.
    #[schema(required)]
    pub asked: Option<String>,
    /// The limit, if it is known.
    #[schema(required)]
    pub max: Option<String>,
    /// The unit of the amounts.
    #[schema(required)]
    pub unit: Option<String>,
    /// The expression whose values the budget adds up, if it has `sum`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sum: Option<String>,
    /// The period that the budget covers.
    pub window: String,
    /// Whether the limit is exceeded.
    pub exceeded: bool,
    /// When more of the budget becomes available.
    #[schema(required, format = DateTime)]
    pub room_at: Option<String>,
    /// What happens to an intent that exceeds the limit: `hold` or `block`.
    #[schema(value_type = String)]
    pub outcome: Outcome,
    /// The policy file that contains the rule.
    pub file: String,
    /// The line number in `file`, counted from 1.
    pub line: u32,
}

/// A page of budgets.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BudgetList {
    /// One item for each combination of a budget and a budget key, such as a customer.
    pub budgets: Vec<Budget>,
    /// Send this as `after` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<String>,
}
