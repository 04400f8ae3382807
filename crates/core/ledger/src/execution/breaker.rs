//! Circuit breakers: a destination whose calls fail repeatedly gets no calls for a while, and then
//! a single probe.
//!
//! The executor counts failures, since it sees the results of calls; the ledger stores when the
//! next call may be tried, so that the next leader knows it too and everybody can see why an intent
//! waits. Invariant: a breaker belongs to one document: another one for the same destination begins
//! with a closed breaker.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use types::codec::{decode, encode};
use types::limits::{BREAKER_MS_MAX, BREAKER_MS_MIN, RETRY_AFTER_MS_MAX};
use types::{Destination, NamespaceId, Stamp};

use crate::audit::LeafBody;
use crate::audit::leaf::LeafDetail;
use crate::command::Envelope;
use crate::command::breaker::SwitchBreaker;
use crate::credential::current;
use crate::event::Event;
use crate::query::state::{go_on, settings_head};
use crate::read::{Direction, Fault, Read};
use crate::record::Recorder;
use crate::reply::{Effect, Reply};
use crate::rows::breaker::BreakerRow;
use crate::rows::order::EXECUTOR;
use crate::table;
use crate::table::Table;
use crate::transition::{Stop, Transition};

/// The breaker of a destination, if it is open for its present document.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn breaker(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    destination: &Destination,
) -> Result<Option<BreakerRow>, Fault> {
    let row = row(ledger, namespace, &destination.name)?;
    Ok(row.filter(|row| row.document == destination.digest))
}

/// The open circuit breakers of a namespace, each with the name of its destination.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn paused_destinations(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Vec<(String, BreakerRow)>, Fault> {
    let prefix = table::prefix(namespace, Table::Breakers);
    let mut has_any = false;
    ledger.scan(&prefix, &table::end_of(&prefix), Direction::Ascending, &mut |_, _| {
        has_any = true;
        go_on(false)
    })?;
    let head = if has_any { settings_head(ledger, namespace)?.destinations } else { None };
    let Some(head) = head else { return Ok(Vec::new()) };
    let mut paused = Vec::new();
    for destination in ledger.destinations(namespace, head.version)?.iter() {
        // A row may belong to a document that is not in force any more.
        let row = breaker(ledger, namespace, destination)?;
        paused.extend(row.map(|row| (destination.name.clone(), row)));
    }
    Ok(paused)
}

fn row(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    destination: &str,
) -> Result<Option<BreakerRow>, Fault> {
    match ledger.get(&table::breaker(namespace, destination))? {
        Some(bytes) => Ok(Some(decode(&bytes, "breaker")?)),
        None => Ok(None),
    }
}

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
    let before = row(ledger, envelope.namespace, &command.destination)?;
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

impl<R: Read> Recorder<R> {
    pub(crate) fn destination_paused_or_resumed(
        &mut self,
        stamp: Stamp,
        namespace: NamespaceId,
        destination: &str,
        row: Option<&BreakerRow>,
    ) -> Result<(), Fault> {
        let key = table::breaker(namespace, destination);
        match row {
            Some(row) => self.ledger.put(key, encode(row)),
            None => self.ledger.delete(key),
        }
        let body =
            LeafBody::DestinationPausedOrResumed(Box::new(crate::audit::leaf::LeafBreaker {
                destination: destination.into(),
                probe_at: row.map(|row| row.probe_at),
                times: row.map_or(0, |row| row.times),
            }));
        let detail = LeafDetail {
            actor_name: Some(EXECUTOR.into()),
            reason: row.map(|row| row.why.clone()),
            ..LeafDetail::default()
        };
        self.leaf(stamp, namespace, None, None, body, &detail)
    }
}
