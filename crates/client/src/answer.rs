//! Answers: status, headers and a JSON body.

use reqwest::header::HeaderMap;
use serde_json::Value;

/// The response of an endpoint.
#[derive(Debug, Clone)]
pub struct ApiResponse {
    /// HTTP status.
    pub status: u16,
    /// The body; null if there was none.
    pub body: Value,
    /// The endpoint that answered.
    pub endpoint: String,
    pub(crate) headers: HeaderMap,
}

impl ApiResponse {
    /// A header as text.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.get(name)?.to_str().ok()
    }

    /// A text field of the body.
    #[must_use]
    pub fn text(&self, field: &str) -> Option<&str> {
        self.body.get(field)?.as_str()
    }

    /// The log index that the answer reflects.
    #[must_use]
    pub fn index(&self) -> Option<u64> {
        self.header("Gate-Index")?.parse().ok()
    }

    /// Whether the server replayed the answer to an earlier attempt.
    #[must_use]
    pub fn is_replayed(&self) -> bool {
        self.header("Idempotency-Replayed") == Some("true")
    }

    /// A 2xx status.
    #[must_use]
    pub fn is_success(&self) -> bool {
        (200..300).contains(&self.status)
    }
}
