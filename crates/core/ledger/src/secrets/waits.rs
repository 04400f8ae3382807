//! Destinations whose secrets the executor cannot get, so that every node can say why an intent
//! waits.
//!
//! The executor tries a secret only while an intent needs it, so a report can become outdated.
//! Invariant: a report covers only intents that were already waiting when it was made.

use alloc::boxed::Box;

use types::codec::decode;
use types::{LogIndex, NamespaceId};

use crate::credential::current;
use crate::event::Event;
use crate::query::state::row;
use crate::read::{Fault, Read};
use crate::reply::Reply;
use crate::rows::Head;
use crate::secrets::forms::{ReportSecrets, SecretEvent};
use crate::table;
use crate::transition::{Stop, Transition};

/// The log index at which a secret of a destination was last reported as unavailable, unless it has
/// become available since.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn secret_unavailable_at(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    destination: &str,
) -> Result<Option<LogIndex>, Fault> {
    row(ledger, &table::secret_wait(namespace, destination), |bytes| decode(bytes, "secret wait"))
}

/// Whether a report of an unavailable secret covers an intent of this destination.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn waits_for_secret(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    destination: &str,
    head: &Head,
) -> Result<bool, Fault> {
    let reported = secret_unavailable_at(ledger, namespace, destination)?;
    Ok(reported.is_some_and(|index| head.changed_index <= index))
}

/// Stores the executor's report.
///
/// # Errors
/// Refused for an older epoch.
pub(crate) fn report(ledger: &impl Read, command: &ReportSecrets) -> Result<Transition, Stop> {
    current(ledger, command.epoch)?;
    let destination = command.destination.clone();
    let event = match command.are_available {
        true => SecretEvent::Available(destination),
        false => SecretEvent::Unavailable(destination),
    };
    let mut done = Transition::reply(Reply::Done);
    done.events.push(Event::Secret(Box::new(event)));
    Ok(done)
}
