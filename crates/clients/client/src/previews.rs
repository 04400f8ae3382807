//! Waiting for a preview. While the gate reads the target, an intent has the phase `held` although
//! no person has been asked, and the gate may still allow it and make the write.

use std::time::Duration;

use tokio::time::Instant;

use crate::answer::TypedBody;
use crate::error::Error;
use crate::request::Request;
use crate::send::Client;

/// A long poll ends when the phase changes, but not when a preview ends in a hold. So it is
/// repeated, and its wait doubles from the first of these to the second.
const FIRST_WAIT: Duration = Duration::from_millis(50);
const WAIT_MAX: Duration = Duration::from_secs(1);

/// Whether the answer to a submit says that the gate has to read the target before anybody can
/// decide. That answer has `waiting_for` only if nobody can approve.
#[must_use]
pub fn awaits_preview(phase: &api::Phase, reasons: &[api::Reason]) -> bool {
    *phase == api::Phase::Held && reasons.iter().any(|reason| reason.rule == "preview_pending")
}

/// The same for an intent that was read.
#[must_use]
pub fn is_being_previewed(intent: &api::Intent) -> bool {
    intent.waiting_for.as_ref().is_some_and(|waiting| waiting.cause.as_deref() == Some("preview"))
}

impl Client {
    /// Reads an intent once it no longer [awaits its preview](awaits_preview), or after this time.
    ///
    /// # Errors
    /// As [`Client::send`].
    pub async fn previewed(
        &self,
        id: &str,
        patience: Duration,
    ) -> Result<TypedBody<api::Intent>, Error> {
        let (ends, mut wait) = (Instant::now() + patience, FIRST_WAIT);
        loop {
            let request = Request::get(&["v1", "intents", id]);
            let request = request.query("wait", format!("{}ms", wait.as_millis())).patience(wait);
            let intent = self.whole(request).await?;
            if !is_being_previewed(&intent.data) || Instant::now() >= ends {
                return Ok(intent);
            }
            wait = WAIT_MAX.min(wait * 2);
        }
    }
}
