//! Destinations, channels and sinks: complete sets of documents that come into force at once, each
//! set under a version of its own.
//!
//! Invariant: a version's documents never change; the same bytes create no new version. Secrets are
//! only references in these documents.

use alloc::sync::Arc;
use alloc::vec::Vec;

use types::limits::{SETTINGS_MAX, SINKS_MAX};
use types::{Destination, Digest, NamespaceId, Stamp, destination};

use crate::admin::agents::admin;
use crate::command::Envelope;
use crate::command::audit::ApplySinks;
use crate::command::outward::{ApplyChannels, ApplyDestinations};
use crate::event::Event;
use crate::event::audit::SinkEvent;
use crate::event::outward::OutwardEvent;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::reply::{Effect, Refusal, Reply};
use crate::rows::Head;
use crate::rows::outward::SetHead;
use crate::transition::{Stop, Transition};

/// Brings a set of destinations into force.
///
/// # Errors
/// Refused unless an admin asks, and if another version is in force than the one named.
pub(crate) fn apply_destinations(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ApplyDestinations,
) -> Result<Transition, Stop> {
    let documents = command.destinations.iter().map(|one| (one.name.as_str(), one.digest));
    let current = state::settings_head(ledger, envelope.namespace)?.destinations;
    let next = match next(ledger, stamp, envelope, command.if_version, current, documents)? {
        Next::Same(done) => return Ok(done),
        Next::Version(head) => head,
    };
    let event = Event::Outward(OutwardEvent::DestinationsApplied {
        head: next,
        set: command.destinations.clone(),
    });
    Ok(applied(next, event))
}

/// Brings a set of channels into force.
///
/// # Errors
/// Refused unless an admin asks, and if another version is in force than the one named.
pub(crate) fn apply_channels(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ApplyChannels,
) -> Result<Transition, Stop> {
    let documents = command.channels.iter().map(|one| (one.name.as_str(), one.digest));
    let current = state::settings_head(ledger, envelope.namespace)?.channels;
    let next = match next(ledger, stamp, envelope, command.if_version, current, documents)? {
        Next::Same(done) => return Ok(done),
        Next::Version(head) => head,
    };
    Ok(applied(
        next,
        Event::Outward(OutwardEvent::ChannelsApplied { head: next, set: command.channels.clone() }),
    ))
}

/// Brings a set of sinks into force.
///
/// # Errors
/// Refused unless an admin asks, if another version is in force than the one named, and if there
/// are too many: each is sent the complete log.
pub(crate) fn apply_sinks(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    command: &ApplySinks,
) -> Result<Transition, Stop> {
    let documents = command.sinks.iter().map(|one| (one.name.as_str(), one.digest));
    let current = state::settings_head(ledger, envelope.namespace)?.sinks;
    let next = match next(ledger, stamp, envelope, command.if_version, current, documents)? {
        Next::Same(done) => return Ok(done),
        Next::Version(head) => head,
    };
    if command.sinks.len() > SINKS_MAX {
        return Err(Refusal::SettingsFull.into());
    }
    Ok(applied(next, Event::Sink(SinkEvent::Applied(next, command.sinks.clone()))))
}

enum Next {
    /// The same bytes are in force.
    Same(Transition),
    /// They come into force under this head.
    Version(SetHead),
}

fn next<'d>(
    ledger: &impl Read,
    stamp: Stamp,
    envelope: &Envelope,
    if_version: Option<u64>,
    current: Option<SetHead>,
    documents: impl Iterator<Item = (&'d str, Digest)>,
) -> Result<Next, Stop> {
    let by = admin(ledger, stamp, envelope)?;
    let version = current.map_or(0, |head| head.version);
    if if_version.is_some_and(|wanted| wanted != version) {
        return Err(Refusal::VersionMismatch { current: version }.into());
    }
    let mut documents: Vec<(&str, Digest)> = documents.collect();
    if documents.len() > SETTINGS_MAX {
        return Err(Refusal::SettingsFull.into());
    }
    documents.sort_unstable();
    let parts: Vec<&[u8]> =
        documents.iter().flat_map(|(name, digest)| [name.as_bytes(), &digest.0]).collect();
    let digest = Digest::of_parts(&parts);
    if current.is_some_and(|head| head.digest == digest) {
        let reply = Reply::Policies { version, digest, changed: false };
        return Ok(Next::Same(Transition::reply(reply)));
    }
    let version = version.saturating_add(1);
    Ok(Next::Version(SetHead { version, digest, applied_at: stamp.time, by: by.id }))
}

fn applied(head: SetHead, event: Event) -> Transition {
    Transition {
        reply: Reply::Policies { version: head.version, digest: head.digest, changed: true },
        events: alloc::vec![event],
        effects: alloc::vec![Effect::SettingsChanged],
    }
}

/// The version of the destinations in force; `None` before the first set.
pub(crate) fn destinations_version(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Option<u64>, Fault> {
    Ok(state::settings_head(ledger, namespace)?.destinations.map(|head| head.version))
}

/// A destination of the set in force, kept in memory with its set.
#[derive(Debug, Clone)]
pub struct Serving {
    set: Arc<Vec<Destination>>,
    at: usize,
    /// The version of the set.
    pub version: u64,
}

impl Serving {
    /// All destinations of its set.
    #[must_use]
    pub fn all(&self) -> &[Destination] {
        &self.set
    }
}

impl core::ops::Deref for Serving {
    type Target = Destination;

    fn deref(&self) -> &Destination {
        &self.set[self.at]
    }
}

/// The destination that serves a resource now.
pub(crate) fn serving(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    resource: &str,
) -> Result<Option<Serving>, Fault> {
    serving_in(ledger, namespace, destinations_version(ledger, namespace)?, resource)
}

/// The destination that served a resource under one version of them; none before the first.
pub(crate) fn serving_in(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    version: Option<u64>,
    resource: &str,
) -> Result<Option<Serving>, Fault> {
    let Some(version) = version else { return Ok(None) };
    let set = ledger.destinations(namespace, version)?;
    Ok(destination::serving_at(&set, resource).map(|at| Serving { set, at, version }))
}

/// The document whose connector runs an intent as soon as it is allowed.
pub(crate) fn runs_by(
    ledger: &impl Read,
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<Digest>, Fault> {
    let content = state::content(ledger, namespace, head.id, head.revision)?;
    let serving = serving(ledger, namespace, &content.proposal.destination)?;
    Ok(serving.filter(|found| found.runs_on_approval()).map(|found| found.digest))
}
