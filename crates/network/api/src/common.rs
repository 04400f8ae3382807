//! Errors, and the bodies that many routes share.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::enums::{AgentStatus, Effect, Phase};
use crate::legacy::members::LegacyProblem;

/// Ends the message of `no_quorum` for a read that could ask for less.
pub const STALE_READ_ADVICE: &str =
    "a read with `consistency=stale` gets this node's own copy, which may be out of date";

/// An empty JSON object.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct Empty {}

/// A request that may give a reason.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct OptionalReason {
    /// The reason, which is recorded in the audit log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// A request that must give a reason.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct RequiredReason {
    /// The reason, which is recorded in the audit log.
    pub reason: String,
}

/// An error. Its code determines which of the optional fields are present.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Problem {
    /// The error code, unless `code` is present. In that case, this field contains a text that
    /// older clients expect.
    pub error: String,
    /// The error code. It is present if `error` contains a text for older clients instead of the
    /// code.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub code: Option<String>,
    /// What went wrong, and what to do about it.
    pub message: String,
    /// The id of the request in the node's log.
    pub request_id: String,
    /// The fields that only some errors have.
    #[serde(flatten)]
    pub details: ProblemDetails,
}

/// The fields that only some errors have.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ProblemDetails {
    /// The JSON path, header or query parameter that is wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub field: Option<String>,
    /// The audit entry after which to continue, if a restore has lost the requested position.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub resume_after: Option<u64>,
    /// The document that has the first error.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub file: Option<String>,
    /// The line of the error, counted from 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub line: Option<usize>,
    /// The column of the error, counted from 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub column: Option<usize>,
    /// A suggested correction for a misspelled name.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub nearest: Option<Option<String>>,
    /// All errors in the documents.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub problems: Option<Vec<Diagnostic>>,
    /// The requested path, which matches no route.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub path: Option<String>,
    /// `none` if the request had no effect, or `unknown` if it may have had one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, nullable = false)]
    pub outcome: Option<Effect>,
    /// The status of the intent or the principal.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub status: Option<String>,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, nullable = false)]
    pub phase: Option<Phase>,
    /// The id of the intent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub intent_id: Option<String>,
    /// The intent's current approval digest.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub approval_digest: Option<String>,
    /// The status of the agent that submitted the intent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, nullable = false)]
    pub agent_status: Option<AgentStatus>,
    /// Why the gate refused the decision as a replay of an earlier request.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub reason: Option<String>,
    /// The current version of the documents.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub current: Option<u64>,
    /// The feature level that the request needs.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub needed: Option<u32>,
    /// What the quota applies to: `agent`, `owner` or `namespace`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub scope: Option<String>,
    /// The name of the exceeded limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub quota: Option<String>,
    /// The value of the exceeded limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub limit: Option<u64>,
    /// The maximum size of a request body, in bytes.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub limit_bytes: Option<usize>,
    /// The maximum number of lines in a batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub limit_lines: Option<usize>,
    /// The id of the freeze.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub freeze_id: Option<String>,
    /// When the freeze ends.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub until: Option<Option<String>>,
    /// The id of the legal hold that protects the intent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub legal_hold_id: Option<String>,
    /// When the intent was redacted.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    pub at: Option<String>,
    /// The id of the existing rollback.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub by: Option<String>,
    /// The id of the intent that is already using the same deduplication key within its window.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub held_by: Option<String>,
    /// The id of the equal intent that is already approved.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub equal_intent: Option<String>,
    /// The ids of open intents with the same resource, action and payload.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub twins: Option<Vec<String>>,
    /// Those in `twins` that were submitted with another API key of the agent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub twins_of_other_keys: Option<Vec<String>>,
    /// Those in `twins` for which the gate has no `Gate-Call-Metadata`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub twins_without_call_metadata: Option<Vec<String>>,
    /// Whether the list in `twins` is complete.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub complete: Option<bool>,
    /// The intents that prevented a bulk decision, for example because they changed after the
    /// reviewer listed them.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub changed: Option<Vec<ChangedIntent>>,
    /// The typed profile (metadata schema) given in the request.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub profile: Option<String>,
    /// The typed profile (metadata schema) that the policy requires.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub required_profile: Option<String>,
    /// Each error that validation found.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub messages: Option<Vec<String>>,
    /// The older fields of errors.
    #[serde(flatten)]
    pub legacy: LegacyProblem,
}

/// An intent that caused a bulk decision to be refused.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ChangedIntent {
    /// The id of the intent.
    pub id: String,
    /// The error code for this intent.
    pub code: String,
    /// A human-readable explanation.
    pub message: String,
}

/// An error or a warning about a place in a YAML document.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Diagnostic {
    /// The name of the document.
    pub file: String,
    /// The line number in `file`, counted from 1.
    pub line: u32,
    /// The column, counted from 1.
    pub column: u32,
    /// A human-readable explanation.
    pub message: String,
    /// A suggested correction for a misspelled name.
    #[schema(required)]
    pub nearest: Option<String>,
}

/// Reads a field for which null and absence differ. Serde would read both as `None`.
pub(crate) fn present<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: serde::Deserializer<'de>,
    T: Deserialize<'de>,
{
    T::deserialize(deserializer).map(Some)
}
