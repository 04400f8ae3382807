//! Another order for a call that is in doubt, if the call's target recognises a repeat.

use std::time::Duration;

use client::{Error, Request};

use crate::gate::{Claim, Gate};
use crate::intent::Intent;

/// The header with what a target recognises a call by.
pub(crate) const TARGET_KEY: &str = "gate-target-key";

impl Gate {
    /// The target key of an intent's last order, as long as that has no outcome.
    pub async fn target_key(&self, intent: &Intent) -> Result<Option<String>, Error> {
        let Some(id) = &intent.execution else { return Ok(None) };
        Ok(self.client.get(&["v1", "executions", id]).await?.read::<api::Order>()?.target_key)
    }

    /// Asks for another order of an intent in doubt, if its first one is younger than `within`.
    pub async fn claim_again(
        &self,
        id: &str,
        target_key: &str,
        within: Duration,
    ) -> Result<Claim, Error> {
        let describe = |request: Request| {
            let within = format!("{}ms", within.as_millis());
            request.header(TARGET_KEY, target_key).header("gate-repeat-within", within)
        };
        self.send_claim(id, describe).await
    }
}
