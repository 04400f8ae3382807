//! Circuit breakers: a destination whose calls fail repeatedly gets no calls for a while, and then
//! a single probe.
//!
//! The executor counts failures, since it sees the results of calls; the ledger stores when the
//! next call may be tried, so that the next leader knows it too and everybody can see why an intent
//! waits. Invariant: a breaker belongs to one document: another one for the same destination begins
//! with a closed breaker.

use types::Stamp;
use types::limits::{BREAKER_MS_MAX, BREAKER_MS_MIN, RETRY_AFTER_MS_MAX};

use crate::decide::access::credential::current;
use crate::decide::transition::Transition;
use crate::forms::execution::{BreakerRow, SwitchBreaker};
use crate::forms::{Effect, Envelope, Event, Reply, Stop};
use crate::query::Read;
use crate::query::execution::holdups::breaker_row;

/// The executor opens a circuit breaker, for twice as long each time, or closes it.
///
/// # Errors
/// Refused for an older epoch.
pub(crate) fn switch(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &SwitchBreaker,
) -> Result<Transition, Stop> {
    current(ledger, command.epoch)?;
    let before = breaker_row(ledger, envelope.namespace, &command.destination)?;
    let same = before.as_ref().filter(|row| row.document == command.document);
    let row = match &command.fault {
        None if before.is_none() => return Ok(Transition::reply(Reply::Done)),
        None => None,
        // Calls that were in flight when it opened show nothing new.
        Some(_) if same.is_some_and(|row| stamp.time < row.probe_at) => {
            return Ok(Transition::reply(Reply::Done));
        }
        Some(why) => {
            let times = same.map_or(0, |row| row.times).saturating_add(1);
            let doubled = BREAKER_MS_MIN.saturating_mul(1 << (times - 1).min(16));
            let asked = command.retry_after_ms.unwrap_or(0).min(RETRY_AFTER_MS_MAX);
            Some(BreakerRow {
                document: command.document,
                since: same.map_or(stamp.time, |row| row.since),
                probe_at: stamp.time.plus_ms(doubled.min(BREAKER_MS_MAX).max(asked)),
                times,
                why: why.clone(),
            })
        }
    };
    let event = Event::DestinationPausedOrResumed { destination: command.destination.clone(), row };
    Ok(Transition {
        reply: Reply::Done,
        events: alloc::vec![event],
        effects: alloc::vec![Effect::BreakerSwitched],
    })
}
