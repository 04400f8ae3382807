//! What a client is made from.

use std::time::Duration;

use crate::endpoint::Endpoint;
use crate::error::FailedAttempt;
use crate::tls::TlsFiles;

/// Endpoints, credentials and deadline.
#[derive(Clone)]
pub struct Settings {
    /// In the order of preference.
    pub endpoints: Vec<Endpoint>,
    /// The API key.
    pub key: Option<String>,
    /// Deadline of a request with all retries, without its patience. The default is 15 seconds,
    /// or 45 while the cluster may be electing a leader.
    pub deadline: Option<Duration>,
    /// For `https` endpoints.
    pub tls: TlsFiles,
    /// The `Idempotency-Key` of requests that name none, in place of a new one for each: for a
    /// program that makes one change, and is run again to learn its outcome.
    pub idempotency_key: Option<String>,
    /// The `Qgate-Channel` header, which the gate records with approvals and rejections.
    pub channel: Option<&'static str>,
    /// The `consistency` of every GET, in place of the gate's default.
    pub consistency: Option<&'static str>,
    /// Called before a retry, with the reason why a node could not answer.
    pub on_retry: fn(&FailedAttempt),
}

impl Settings {
    /// These endpoints, without a key, with the default deadline.
    #[must_use]
    pub fn new(endpoints: Vec<Endpoint>) -> Self {
        Self {
            endpoints,
            key: None,
            deadline: None,
            tls: TlsFiles::default(),
            idempotency_key: None,
            channel: None,
            consistency: None,
            on_retry: |_| {},
        }
    }

    /// With this API key.
    #[must_use]
    pub fn with_key(mut self, key: impl Into<String>) -> Self {
        self.key = Some(key.into());
        self
    }
}
