//! What all calls share: the client, the secrets, and how patient they are.

use std::time::Duration;

use outbound::{Client, Secrets};

use crate::connectors::retry::RetryPolicy;

/// What calls need.
pub struct Context {
    /// Checks every address.
    pub client: Client,
    /// What destinations refer to by name.
    pub secrets: Secrets,
    /// How long failed connections are retried.
    pub retries: RetryPolicy,
    /// How long started calls may take to complete once this node is stopping.
    pub drain: Duration,
}
