//! How long keys and windows may name an intent after it has ended.
//!
//! They are stored under digests that the intent does not keep, or loses in a redaction. Its head
//! therefore has the longest of their lifetimes.

use types::limits::{IDEMPOTENCY_KEY_KEPT_MS, REQUEST_KEY_KEPT_MS, WINDOW_MS_MAX};
use types::{Feature, LogTime};

use crate::command::Envelope;
use crate::event::Event;
use crate::event::intent::Submitted;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::rows::Head;
use crate::transition::Transition;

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

impl Head {
    /// Takes note of another key or window.
    pub(crate) fn bind_for(&mut self, lifetime_ms: u64) {
        self.binds_ms = self.binds_ms.map(|longest| longest.max(lifetime_ms));
    }

    /// The time by which all keys and windows of a finished intent have ended.
    pub(super) fn bound_until(&self) -> LogTime {
        self.changed_at.plus_ms(self.binds_ms.unwrap_or(WINDOW_MS_MAX))
    }
}
