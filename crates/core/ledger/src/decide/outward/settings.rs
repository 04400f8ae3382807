//! Destinations, channels and sinks: complete sets of documents that come into force at once, each
//! set under a version of its own.
//!
//! Invariant: a version's documents never change; the same bytes create no new version. Secrets are
//! only references in these documents.

use alloc::vec::Vec;

use types::limits::{SETTINGS_MAX, SINKS_MAX};
use types::{Digest, Stamp};

use crate::decide::access::principals::admin;
use crate::decide::transition::Transition;
use crate::forms::audit::{ApplySinks, SinkEvent};
use crate::forms::outward::{ApplyChannels, ApplyDestinations, OutwardEvent, SetHead};
use crate::forms::{Effect, Envelope, Event, Refusal, Reply, Stop};
use crate::query::{Read, state};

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
