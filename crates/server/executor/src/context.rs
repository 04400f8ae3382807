//! What all calls and look-ups share: the client, the secrets, the open connections, and how
//! patient they are.

use std::sync::Arc;
use std::time::Duration;

use outbound::{Client, Secrets};

use crate::connectors::retry::RetryPolicy;
use crate::pool::Pools;

/// What calls need.
pub struct Context {
    /// Checks every address.
    pub client: Client,
    /// What destinations refer to by name.
    pub secrets: Secrets,
    /// The connections that `client` has opened, and that can be used again.
    pub pools: Arc<Pools>,
    /// How long failed connections are retried.
    pub retries: RetryPolicy,
    /// How long started calls may take to complete once this node is stopping.
    pub drain: Duration,
}

impl Context {
    /// Calls that connect through this client, with the default retries and no time to drain.
    #[must_use]
    pub fn new(client: Client, secrets: Secrets) -> Self {
        let (pools, retries) = (Arc::default(), RetryPolicy::default());
        Self { client, secrets, pools, retries, drain: Duration::ZERO }
    }
}
