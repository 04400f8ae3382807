//! Errors, and the bodies that many routes share.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::legacy::members::LegacyProblem;

/// An object without members.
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

/// An error. Its code determines which of the optional members are present.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Problem {
    /// The error code. If `code` is present, this is a text that older clients expect.
    pub error: String,
    /// The error code, if `error` has something else.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub code: Option<String>,
    /// What went wrong, and what to do about it.
    pub message: String,
    /// The id of the request in the node's log.
    pub request_id: String,
    /// The members that only some errors have.
    #[serde(flatten)]
    pub details: ProblemDetails,
}

/// The members that only some errors have.
#[derive(Debug, Clone, Default, Serialize, Deserialize, ToSchema)]
pub struct ProblemDetails {
    /// The JSON path, header or query parameter that is wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub field: Option<String>,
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
    /// The valid name that is closest to a misspelled one.
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub nearest: Option<Option<String>>,
    /// All errors in the documents.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub problems: Option<Vec<Diagnostic>>,
    /// The path that no route serves.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub path: Option<String>,
    /// `none` if the request had no effect, or `unknown` if it may have had one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub outcome: Option<String>,
    /// The status of the intent or the principal.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub status: Option<String>,
    /// The phase of the intent, such as `held`, `allowed` or `succeeded`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub phase: Option<String>,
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
    #[schema(nullable = false)]
    pub agent_status: Option<String>,
    /// Why a decision counts as a replay.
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
    /// Whom the quota limits: `agent`, `owner` or `namespace`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub scope: Option<String>,
    /// The name of the exceeded limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub quota: Option<String>,
    /// The value of that limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub limit: Option<u64>,
    /// The largest size of a body.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub limit_bytes: Option<usize>,
    /// The largest number of lines in a batch.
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
    /// The id of the intent that occupies the dedup window.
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
    /// Whether `twins` lists all of them.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub complete: Option<bool>,
    /// The intents that cannot be decided as they were listed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub changed: Option<Vec<ChangedIntent>>,
    /// The typed profile that the request named.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub profile: Option<String>,
    /// The typed profile that policy requires.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub required_profile: Option<String>,
    /// Each error that validation found.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub messages: Option<Vec<String>>,
    /// The older members of errors.
    #[serde(flatten)]
    pub legacy: LegacyProblem,
}

/// An intent that prevented a decision about many.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ChangedIntent {
    /// The id of the intent.
    pub id: String,
    /// The error code for this intent.
    pub code: String,
    /// An explanation for people.
    pub message: String,
}

/// An error or a warning about a place in a YAML document.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Diagnostic {
    /// The name of the document.
    pub file: String,
    /// The line in that file, counted from 1.
    pub line: u32,
    /// The column, counted from 1.
    pub column: u32,
    /// An explanation for people.
    pub message: String,
    /// The valid name that is closest to a misspelled one.
    #[schema(required)]
    pub nearest: Option<String>,
}

/// Reads a member for which null and absence differ. Serde would read both as `None`.
pub(crate) fn present<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: serde::Deserializer<'de>,
    T: Deserialize<'de>,
{
    T::deserialize(deserializer).map(Some)
}
