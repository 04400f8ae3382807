//! Statistics of decisions, and the rules and policy versions that they refer to.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::common::Diagnostic;

/// What happened to the intents that were submitted in a period, according to the audit log.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Statistics {
    /// The requested start of the period.
    #[schema(format = DateTime)]
    pub since: String,
    /// The end of the period, which is the time of the request.
    #[schema(format = DateTime)]
    pub until: String,
    /// Whether the figures cover the whole period. If not, they cover its newest part.
    pub complete: bool,
    /// The start of the period that the figures cover. It equals `since` if they are complete.
    #[schema(format = DateTime)]
    pub covered_since: String,
    /// The version of the active policies, or 0 if none have been applied.
    pub policy_version: u64,
    /// How the policies decided.
    pub decisions: DecisionCounts,
    /// The length of each interval in `intervals`.
    pub interval_seconds: u64,
    /// The decisions in each interval that has any, oldest first. Intervals start at `since`.
    pub intervals: Vec<IntervalStatistics>,
    /// What became of the held intents.
    pub reviews: ReviewCounts,
    /// How long people took to approve or reject them.
    pub time_to_decide: DecisionTimes,
    /// The agents with the most requests, busiest first.
    pub agents: Vec<AgentStatistics>,
    /// The number of agents that made requests.
    pub agents_total: usize,
    /// The rules that stopped a request or would have, most frequent first.
    pub rules: Vec<RuleStatistics>,
    /// The number of such rules. `rules` lists up to 1,000 of them.
    pub rules_total: usize,
    /// What gates in shadow mode would have done.
    pub shadow: ShadowCounts,
    /// Present if archived intents are left out. All of them were submitted before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pub live_since: Option<String>,
}

/// Requests by the first decision of the policies. If the gate reads a preview first, this is the
/// decision with the preview. Each request counts once.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, ToSchema)]
pub struct DecisionCounts {
    /// Intents that the policies allowed.
    pub allowed: u64,
    /// Intents that a standing approval allowed, and that would have been held without it.
    pub standing: u64,
    /// Intents that were held for review.
    pub held: u64,
    /// Intents that were blocked.
    pub blocked: u64,
    /// Requests that were refused as duplicates.
    pub duplicates: u64,
}

/// The decisions in one interval.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct IntervalStatistics {
    /// The start of the interval.
    #[schema(format = DateTime)]
    pub start: String,
    /// How the policies decided.
    pub decisions: DecisionCounts,
}

/// Held intents by how their first review ended. Each held intent counts once.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, ToSchema)]
pub struct ReviewCounts {
    /// Intents that people approved as the agent sent them.
    pub approved: u64,
    /// Intents that people approved after a reviewer revised the payload.
    pub revised: u64,
    /// Intents that their agent's owner confirmed. It is absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub confirmed: Option<u64>,
    /// Intents that a person rejected.
    pub rejected: u64,
    /// Intents that nobody decided in time.
    pub expired: u64,
    /// Intents that were cancelled or superseded.
    pub cancelled: u64,
    /// Intents that are still awaiting approval.
    pub waiting: u64,
}

/// The times from the submission of a held intent to its last approval or its rejection.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DecisionTimes {
    /// The number of intents that people approved or rejected.
    pub count: usize,
    /// The time within which half of them were decided. It is null if there are none.
    #[schema(required)]
    pub median_ms: Option<u64>,
    /// The time within which 90% of them were decided. It is null if there are none.
    #[schema(required)]
    pub p90_ms: Option<u64>,
    /// The number of intents in each range of times, shortest first.
    pub histogram: Vec<DecisionTimeRange>,
}

/// A range of times to decide, which begins where the previous range ends.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct DecisionTimeRange {
    /// The times are shorter than this. It is null for the last range.
    #[schema(required)]
    pub under_seconds: Option<u64>,
    /// The number of intents.
    pub count: usize,
}

/// The requests of one agent.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AgentStatistics {
    /// The id of the agent.
    pub agent_id: String,
    /// The name of the agent.
    #[schema(required)]
    pub name: Option<String>,
    /// How the policies decided.
    pub decisions: DecisionCounts,
}

/// What one rule did. An intent that several rules stopped counts for each of them.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct RuleStatistics {
    /// The rule, as `policy_version` has it.
    pub rule: PolicyRule,
    /// The active version of the policies if it has the rule, or else the last one in which the
    /// rule stopped a request.
    pub policy_version: u64,
    /// Whether the rule is built in or part of the active policies.
    pub active: bool,
    /// Intents that it held for review.
    pub held: u64,
    /// Held intents that no other rule held.
    pub held_alone: u64,
    /// What became of the intents that it held.
    pub reviews: ReviewCounts,
    /// Intents that it would have held, but that a standing approval allowed.
    pub standing: u64,
    /// Intents that it blocked.
    pub blocked: u64,
    /// Requests that it refused as duplicates.
    pub duplicates: u64,
    /// The ids of the latest intents that it held or blocked.
    pub examples: Vec<String>,
    /// What it would have done while its gate was in shadow mode.
    pub shadow: ShadowCounts,
}

/// Intents that gates in shadow mode would have stopped.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ShadowCounts {
    /// Intents that would have been held.
    pub held: u64,
    /// Intents that would have been blocked.
    pub blocked: u64,
    /// Intents that would have been refused as duplicates.
    pub duplicates: u64,
    /// How many of all these the enforced policies allowed without a review.
    pub allowed: u64,
    /// The ids of the latest of these intents.
    pub examples: Vec<String>,
}

/// A rule of the policies, or one that is built into the gate.
///
/// Rules that have the same key and start on the same line of a gate count as one rule, because
/// the audit log cannot tell them apart.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PolicyRule {
    /// The id of the rule. It stays the same across policy versions until the rule's settings or
    /// the name of its gate change. The rule's position and its message do not affect it.
    pub id: String,
    /// The rule's key in the policy, such as `require_approval_over`.
    pub key: String,
    /// The name of the gate, resource entry or named policy that contains the rule. It is null for
    /// a built-in rule.
    #[schema(required)]
    pub gate: Option<String>,
    /// The environment whose overlay adds the rule.
    #[schema(required)]
    pub environment: Option<String>,
    /// Whether the rule can hold, block or refuse a request. Other rules allow requests or set the
    /// terms of a review.
    pub can_stop: bool,
    /// The policy file that contains the rule.
    #[schema(required)]
    pub file: Option<String>,
    /// The line number in `file`, counted from 1.
    #[schema(required)]
    pub line: Option<u32>,
    /// The rule's `message` in the policy, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub message: Option<String>,
    /// The lines of the rule. A text of more than 1,000 characters is cut and ends in an ellipsis.
    #[schema(required)]
    pub source: Option<String>,
}

/// The rules of one version of the policies.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct PolicyRules {
    /// The version of the policies, or 0 if none have been applied.
    pub version: u64,
    /// The active version.
    pub active_version: u64,
    /// The policy documents.
    pub documents: Vec<PolicyDocument>,
    /// The sets of rules, in the order of their files and lines.
    pub gates: Vec<PolicyGate>,
    /// What matched none of the latest intents. It is present only with `unmatched=true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub unmatched: Option<PolicyUnmatched>,
}

/// The gates, fields and look-ups of the policies that matched nothing.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct PolicyUnmatched {
    /// The number of intents that were examined. Only those that the caller can see are included.
    pub intents: u64,
    /// One note for each part of the policies, in the order of the files and lines.
    pub notes: Vec<Diagnostic>,
}

/// The names of a policy document.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PolicyDocument {
    /// The id of the document.
    pub id: String,
    /// The file name of the document.
    pub file: String,
}

/// A named set of rules.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PolicyGate {
    /// One of `gate`, `resource` (an entry of `resources`), `default` or `policy` (a named policy).
    pub kind: String,
    /// The name under which reasons refer to it.
    pub name: String,
    /// Whether it is in shadow mode, so that its rules are evaluated but not enforced.
    pub shadow: bool,
    /// The resource or the pattern that it covers. The items of a list are separated by commas.
    #[schema(required)]
    pub resource: Option<String>,
    /// The trigger that it covers. It is null if it covers all triggers.
    #[schema(required)]
    pub trigger: Option<String>,
    /// The policy file that contains it.
    pub file: String,
    /// The line number in `file`, counted from 1.
    pub line: u32,
    /// Its rules, in the order of their lines.
    pub rules: Vec<PolicyRule>,
}

/// A page of the versions of the policies.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct PolicyHistory {
    /// The versions, newest first.
    pub versions: Vec<PolicySetVersion>,
    /// Send this as `before` to get the next page. It is null on the last page.
    #[schema(required)]
    pub next: Option<u64>,
}

/// One version of the policies, and how it differs from the previous one.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PolicySetVersion {
    /// The version of the set of documents.
    pub version: u64,
    /// When this version was applied.
    #[schema(format = DateTime)]
    pub applied_at: String,
    /// The id of the admin who applied this version.
    pub applied_by: String,
    /// The name of that admin.
    #[schema(required)]
    pub applied_by_name: Option<String>,
    /// Where the documents came from, such as a commit.
    #[schema(required)]
    pub origin: Option<String>,
    /// The documents that differ, by id.
    pub documents: Vec<PolicyDifference>,
    /// The gates, resource entries and named policies whose rules, coverage or mode differ.
    pub gates: Vec<PolicyDifference>,
}

/// A part of the policies that differs from the previous version.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct PolicyDifference {
    /// The id of the document, or the name of the gate.
    pub name: String,
    /// One of `added`, `changed` or `removed`.
    pub change: String,
}
