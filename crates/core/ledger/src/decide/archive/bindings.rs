//! How long keys and windows may name an intent after it has ended.
//!
//! They are stored under digests that the intent does not keep, or loses in a redaction. Its head
//! therefore has the longest of their lifetimes.

use types::Feature;
use types::limits::{IDEMPOTENCY_KEY_KEPT_MS, REQUEST_KEY_KEPT_MS};

use crate::decide::transition::Transition;
use crate::forms::intents::Submitted;
use crate::forms::{Envelope, Event, Fault};
use crate::query::{Read, state};

/// Sets [`Head::binds_ms`] of the intent that a command has accepted, if there is one.
pub(crate) fn mark_accepted(
    ledger: &impl Read,
    envelope: &Envelope,
    done: &mut Transition,
) -> Result<(), Fault> {
    let submitted = done.events.iter_mut().find(|event| matches!(event, Event::Submitted(_)));
    if let Some(Event::Submitted(Submitted { head, windows, bound_key, .. })) = submitted
        && state::has_feature(ledger, Feature::Archive)?
    {
        let lifetime_ms = head.key_lifetime_ms.unwrap_or(REQUEST_KEY_KEPT_MS);
        let header = envelope.request_key.is_some().then_some(lifetime_ms);
        let body = bound_key.is_some().then_some(IDEMPOTENCY_KEY_KEPT_MS);
        let lifetimes = windows.iter().map(|window| window.window_ms).chain(header).chain(body);
        head.binds_ms = Some(lifetimes.max().unwrap_or(0));
    }
    Ok(())
}
