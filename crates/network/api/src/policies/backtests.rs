//! Backtests: what other policies would have decided about past intents.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;

use crate::common::Diagnostic;
use crate::enums::Phase;

/// The policies to try, and the intents to try them on.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct BacktestRequest {
    /// The complete set of YAML documents, by id.
    #[schema(value_type = HashMap<String, String>)]
    pub policies: Map<String, Value>,
    /// Judges the intents that were submitted from this time on. The default is 30 days before
    /// `until`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub since: Option<String>,
    /// Judges the intents that were submitted before this time. The default is now.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub until: Option<String>,
    /// Judges only the newest intents of the period, at most this many.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 10_000)]
    pub last: Option<u64>,
}

/// The event `progress`, which a backtest sends every second.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize, ToSchema)]
pub struct BacktestProgress {
    /// The number of audit entries that were replayed so far.
    pub entries_done: u64,
    /// The number of audit entries to replay. It is null while the backtest waits for another one
    /// on the same node to end.
    #[schema(required)]
    pub entries_total: Option<u64>,
}

/// The event `result`, with which a backtest ends.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Backtest {
    /// The start of the period.
    #[schema(format = DateTime)]
    pub since: String,
    /// The end of the period, which is not included.
    #[schema(format = DateTime)]
    pub until: String,
    /// The node that ran the backtest.
    pub node_id: u64,
    /// Whether that node was the leader of a cluster that has other nodes.
    pub on_leader: bool,
    /// The number of intents that were judged.
    pub judged: u64,
    /// The number of those whose decision would change.
    pub changed: u64,
    /// The intents that could not be judged.
    pub not_judged: BacktestNotJudged,
    /// The number of requests that were refused as duplicates. They never became intents, so they
    /// cannot be judged again.
    pub refused_duplicates: u64,
    /// The changes, grouped by rule, with the largest group first.
    pub changes: Vec<BacktestChange>,
    /// The problems for which this cluster would refuse to apply the documents.
    pub problems: Vec<Diagnostic>,
    /// Problems in the documents that would not stop them from being applied.
    pub warnings: Vec<Diagnostic>,
    /// What the gate would forget: the histories of rules, and data beyond a shorter retention.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub losses: Vec<String>,
    /// The gates, fields and look-ups of the documents that matched nothing in the period.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unmatched: Vec<Diagnostic>,
    /// Present if archived intents are left out. All of them were submitted before this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime, nullable = false)]
    pub live_since: Option<String>,
    /// What the documents would do to the intents that are open now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub waiting: Option<BacktestWaiting>,
}

/// The intents that are held, are allowed and have not started, or that the gate will resume.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BacktestWaiting {
    /// The number of those that were judged, with the stored answers of their look-ups.
    pub judged: u64,
    /// The number of judged ones that would be blocked, or would need a new approval.
    pub stopped: u64,
    /// The number of those that need a look-up which is not stored, or that are beyond the limits.
    pub not_judged: u64,
}

/// The number of intents that a backtest could not judge, by cause.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BacktestNotJudged {
    /// The payload was erased.
    pub redacted: u64,
    /// The policies need a look-up that was not read at the time.
    pub missing_lookup: u64,
    /// The policies need the target's rows, which were not read or are no longer stored.
    pub missing_preview: u64,
    /// The decision would change, but perhaps only because the counters lack an earlier intent that
    /// was redacted or has no recorded look-up.
    pub incomplete_counters: u64,
}

/// The intents whose decision would change in the same way because of the same rule.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BacktestChange {
    /// The outcome at the time: `allow`, `hold` or `block`. An intent that a standing approval
    /// covered counts as `hold`.
    pub before: String,
    /// The outcome under the tried policies: `allow`, `hold`, `duplicate` or `block`.
    pub after: String,
    /// If both outcomes are `hold`, the number of approvals that the intents needed.
    #[schema(required)]
    pub approvals_before: Option<u32>,
    /// If both outcomes are `hold`, the number of approvals that they would need.
    #[schema(required)]
    pub approvals_after: Option<u32>,
    /// Whether the rule is one that objected at the time and no longer would. Otherwise it is a
    /// rule of the tried policies.
    pub is_earlier_rule: bool,
    /// The name of the gate that contains the rule.
    #[schema(required)]
    pub gate: Option<String>,
    /// The named policy that contains the rule.
    #[schema(required)]
    pub policy: Option<String>,
    /// The rule's key, such as `require_approval_over`.
    pub rule: String,
    /// The policy file that contains the rule. It is null for a built-in rule.
    #[schema(required)]
    pub file: Option<String>,
    /// The line number in `file`, counted from 1.
    #[schema(required)]
    pub line: Option<u32>,
    /// The number of intents.
    pub intents: u64,
    /// What became of them, if they were held at the time.
    #[schema(required)]
    pub people: Option<BacktestPeople>,
    /// The first of them. Intents that people rejected take the place of others.
    pub examples: Vec<BacktestExample>,
}

/// What became of intents that were held.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BacktestPeople {
    /// The number that people approved.
    pub approved: u64,
    /// The number that their agent's owner confirmed. It is absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub confirmed: Option<u64>,
    /// The number that a standing approval covered.
    pub standing_approval: u64,
    /// The number that people rejected.
    pub rejected: u64,
    /// The number that expired or were cancelled before anybody decided.
    pub undecided: u64,
    /// The number that are still held.
    pub waiting: u64,
}

/// An intent whose decision would change.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct BacktestExample {
    /// The id of the intent.
    pub intent_id: String,
    /// When it was submitted.
    #[schema(format = DateTime)]
    pub submitted_at: String,
    /// The name of its agent.
    #[schema(required)]
    pub agent_name: Option<String>,
    /// Its resource.
    pub resource: String,
    /// Its current phase.
    #[schema(value_type = String)]
    pub phase: Phase,
    /// What the rule says about it. It is null if the earlier message is no longer stored.
    #[schema(required)]
    pub message: Option<String>,
}
