//! Sinks: the audit log is streamed out, and the ledger stores a cursor for each sink.
//!
//! Progress of a sink is no leaf, or each would require the next one. The leader advances the
//! cursor; repeated and late reports change nothing. Invariant: a cursor never decreases, and
//! belongs to one sink: another one of the same name begins with a cursor of its own.

use alloc::vec::Vec;

use types::Stamp;

use crate::decide::transition::Transition;
use crate::forms::audit::{ReportSink, SinkEvent, SinkRow};
use crate::forms::{Envelope, Event, Reply, Stop};
use crate::query::Read;
use crate::query::audit::sinks::sink_row;

/// The leader reports the progress of a sink.
///
/// # Errors
/// Only those of the state.
pub(crate) fn report(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ReportSink,
) -> Result<Transition, Stop> {
    let ReportSink { sink, since, next, fault } = command;
    let before = sink_row(ledger, envelope.namespace, sink)?.filter(|row| row.since == *since);
    let Some(before) = before else { return Ok(Transition::reply(Reply::Done)) };
    let next = before.next.max(*next);
    if next == before.next && *fault == before.fault {
        return Ok(Transition::reply(Reply::Done));
    }
    let row = SinkRow { since: before.since, next, at: stamp.time, fault: fault.clone() };
    let event = Event::Sink(SinkEvent::Reported(sink.clone(), row));
    Ok(Transition { reply: Reply::Done, events: alloc::vec![event], effects: Vec::new() })
}
