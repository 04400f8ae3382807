//! The parts of answers that a client reads before it knows which type the answer has.
//!
//! They use the older spellings, which every release of the gate sends.

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::enums::Status;

/// The members of a [`crate::SubmitAnswer`] or a [`crate::DuplicateAnswer`] that give its verdict.
/// Reading them allocates nothing, which matters to load generators.
#[derive(Debug, Default, Deserialize)]
pub struct SubmitHead<'a> {
    /// The status of the intent, such as `approved`.
    pub status: Option<Status>,
    /// The id of the intent.
    #[serde(rename = "intentId")]
    pub intent_id: Option<&'a str>,
    /// Whether the gate returned an existing equal intent.
    #[serde(default)]
    pub joined: bool,
}

/// The members of a [`crate::BatchLine`] that give its verdict.
#[derive(Debug, Deserialize)]
pub struct BatchLineHead<'a> {
    /// The HTTP status that the line would get as a single request.
    pub status: u16,
    /// The status of the intent, such as `approved`.
    pub answer_status: Option<Status>,
    /// The id of the intent.
    #[serde(rename = "intentId")]
    pub intent_id: Option<&'a str>,
    /// Present if the line was refused.
    pub error: Option<IgnoredAny>,
}

/// The texts of a [`crate::Problem`] or a [`crate::Duplicate`]. All are optional, because a refusal
/// can also come from a proxy in front of the gate.
#[derive(Debug, Default, Deserialize)]
pub struct RefusalTexts {
    /// The error code, or a sentence that older clients expect.
    pub error: Option<String>,
    /// The error code, if `error` is a sentence.
    pub code: Option<String>,
    /// What went wrong, and what to do about it.
    pub message: Option<String>,
    /// Why the submission is a duplicate.
    #[serde(rename = "blockReason")]
    pub block_reason: Option<String>,
    /// Why the gate refused a decision as a replay.
    pub reason: Option<String>,
    /// The id of the request in the node's log.
    pub request_id: Option<String>,
}
