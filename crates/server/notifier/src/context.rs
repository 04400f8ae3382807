//! What sending needs, and the requests that are made with it.

use std::time::Duration;

use outbound::{Client, OutboundRequest, Secrets};
use tokio::sync::Semaphore;
use types::limits::{CAPTURE_BYTES_MAX, DELIVERY_TIMEOUT_MS};

/// Requests of Slack whose signatures are checked at a time.
const VERIFYING_MAX: usize = 8;

/// What sending needs.
pub struct Context {
    /// For channels, which admins wrote.
    pub(crate) client: Client,
    /// For webhooks, whose urls agents choose: it reaches no more than they may.
    pub(crate) webhooks: Client,
    /// What channels refer to by name.
    pub(crate) secrets: Secrets,
    /// Where people open the review page, without a `/` at its end.
    pub(crate) page: Option<String>,
    pub(crate) verifying: Semaphore,
}

impl Context {
    /// With the client for channels, that for the webhooks of agents, and the address of the review
    /// page without a `/` at its end.
    #[must_use]
    pub fn new(client: Client, webhooks: Client, secrets: Secrets, page: Option<String>) -> Self {
        Self { client, webhooks, secrets, page, verifying: Semaphore::new(VERIFYING_MAX) }
    }
}

/// A `POST` of JSON.
pub(crate) fn json_request(
    url: String,
    mut headers: Vec<(String, String)>,
    body: Vec<u8>,
) -> OutboundRequest {
    headers.push(("Content-Type".into(), "application/json".into()));
    OutboundRequest {
        method: "POST".into(),
        url,
        headers,
        body: body.into(),
        timeout: Duration::from_millis(DELIVERY_TIMEOUT_MS),
        keeps: CAPTURE_BYTES_MAX,
    }
}
