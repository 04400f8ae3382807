//! Errors: unreachable endpoints, refusals, and responses that are not a gate's.
//!
//! Invariant: no error contains the API key.

use std::fmt;

use api::legacy::RefusalTexts;
use serde::Deserialize;
use serde_json::Value;

use crate::answer::{ApiResponse, decode};
use crate::endpoint::{Endpoint, EndpointError};

/// Why a request failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// No endpoint answered before the deadline.
    #[error("no endpoint answered: {}", shown(.0))]
    Unreachable(Vec<FailedAttempt>),
    /// Every endpoint that answered returned 503, or 429 after an attempt with unknown outcome.
    #[error("the cluster cannot answer now: {0}")]
    NoQuorum(Box<Refusal>),
    /// An endpoint refused the request.
    #[error("{0}")]
    Refused(Box<Refusal>),
    /// The response is not one of a gate, or is incomplete.
    #[error("{endpoint} did not respond like a Quorum Gate node: {what}; check the address")]
    NotAGate {
        /// The endpoint that answered.
        endpoint: String,
        /// What is wrong with it.
        what: String,
    },
    /// The configured endpoints are not valid.
    #[error(transparent)]
    Endpoint(#[from] EndpointError),
    /// The key has characters that are not allowed in a header.
    #[error("the API key contains invalid characters; copy it again")]
    BadKey,
    /// The HTTP library could not start.
    #[error("the HTTP client cannot start: {0}")]
    Setup(String),
}

/// One endpoint that did not answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FailedAttempt {
    /// Its URL.
    pub endpoint: String,
    /// What went wrong.
    pub what: String,
    /// It was a change, and may have arrived.
    pub may_have_changed: bool,
    /// See [`Error::open_key`].
    pub open_key: Option<String>,
}

impl Error {
    /// The `Idempotency-Key` of a change whose outcome is unknown. Sent again with this key, it
    /// takes effect once.
    #[must_use]
    pub fn open_key(&self) -> Option<&str> {
        match self {
            Self::Unreachable(attempts) => attempts.first()?.open_key.as_deref(),
            Self::NoQuorum(refusal) => refusal.open_key.as_deref(),
            _ => None,
        }
    }

    pub(crate) fn with_open_key(mut self, key: String) -> Self {
        match &mut self {
            Self::Unreachable(attempts) => {
                attempts.iter_mut().for_each(|attempt| attempt.open_key = Some(key.clone()));
            }
            Self::NoQuorum(refusal) => refusal.open_key = Some(key),
            _ => {}
        }
        self
    }
}

impl FailedAttempt {
    pub(crate) fn at(endpoint: &Endpoint, what: String) -> Self {
        Self { endpoint: endpoint.to_string(), what, may_have_changed: false, open_key: None }
    }
}

/// An error response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refusal {
    /// The endpoint that returned it.
    pub endpoint: String,
    /// HTTP status.
    pub status: u16,
    /// Error code: `code`, or `error` where that is not a sentence.
    pub code: Option<String>,
    /// Message for people.
    pub message: String,
    /// The server's request id.
    pub request_id: Option<String>,
    /// The whole body.
    pub body: Value,
    /// See [`Error::open_key`].
    pub open_key: Option<String>,
}

impl Refusal {
    /// Reads the problem shape `{"error", "code", "message", "reason", "request_id", …}`.
    #[must_use]
    pub fn of(answer: &ApiResponse) -> Self {
        let RefusalTexts { error, code, message, block_reason, reason, request_id } =
            RefusalTexts::deserialize(&answer.body).unwrap_or_default();
        let code = code.or_else(|| error.clone().filter(|text| is_code(text)));
        let message = message
            .or_else(|| error.filter(|text| !is_code(text)))
            .or(block_reason)
            .or(reason)
            .or_else(|| code.as_deref().map(|code| code.replace('_', " ")))
            .unwrap_or_else(|| format!("the server answered {} without a reason", answer.status));
        Self {
            endpoint: answer.endpoint.clone(),
            status: answer.status,
            code,
            message,
            request_id: request_id.or_else(|| answer.header("x-request-id").map(str::to_owned)),
            body: answer.body.clone(),
            open_key: None,
        }
    }

    /// The members that depend on the code. They are empty if the body is not a gate's.
    #[must_use]
    pub fn details(&self) -> api::ProblemDetails {
        decode(&self.body).unwrap_or_default()
    }

    /// The reason for a retry in a few words, such as "no quorum".
    pub(crate) fn summary(&self) -> String {
        self.code.as_deref().unwrap_or("unavailable").replace('_', " ")
    }

    /// Whether the refusal has this code.
    #[must_use]
    pub fn is(&self, code: &str) -> bool {
        self.code.as_deref() == Some(code)
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({}", self.message, self.status)?;
        match &self.code {
            Some(code) => write!(f, " {code})"),
            None => f.write_str(")"),
        }
    }
}

impl fmt::Display for FailedAttempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.endpoint, self.what)
    }
}

/// Codes are one lower-case word with underscores; sentences are not.
fn is_code(text: &str) -> bool {
    !text.is_empty()
        && text.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'_')
}

fn shown(troubles: &[FailedAttempt]) -> String {
    troubles.iter().map(FailedAttempt::to_string).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use reqwest::header::HeaderMap;
    use serde_json::json;

    use super::*;

    fn refusal(status: u16, body: Value) -> Refusal {
        let endpoint = "http://a:1".to_owned();
        Refusal::of(&ApiResponse { status, body, endpoint, headers: HeaderMap::new() })
    }

    #[test]
    #[rustfmt::skip]
    fn every_shape_of_a_problem_is_read() {
        let cases = [
            (json!({"error": "forbidden", "message": "Reviewer API key required"}),
                "Reviewer API key required (409 forbidden)"),
            (json!({"error": "Proposal not found"}),             "Proposal not found (409)"),
            (json!({"error": "Proposal not found", "code": "not_found"}),
                "Proposal not found (409 not_found)"),
            (json!({"error": "replay_rejected", "reason": "nonce_unknown"}),
                "nonce_unknown (409 replay_rejected)"),
            (json!({"status": "duplicate_blocked", "blockReason": "one call"}), "one call (409)"),
            (json!({"error": "no_quorum"}),                      "no quorum (409 no_quorum)"),
            (json!([1]),            "the server answered 409 without a reason (409)"),
        ];
        for (body, expected) in cases {
            assert_eq!(refusal(409, body.clone()).to_string(), expected, "{body}");
        }
    }
}
