//! Telling people that nobody can approve a held intent, or that somebody new can.
//!
//! Invariant: an announcement changes nothing about who may approve.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::{Feature, NamespaceId, Phase};

use crate::decide::transition::Transition;
use crate::forms::intents::Announcement;
use crate::forms::people::PeopleEvent;
use crate::forms::{Event, Reply, Stop};
use crate::query::{Read, state};

/// Records the announcements whose intents are still held with the same digest.
pub(crate) fn announce(
    ledger: &impl Read,
    namespace: NamespaceId,
    announcements: &[Announcement],
) -> Result<Transition, Stop> {
    let mut events = Vec::new();
    if state::has_feature(ledger, Feature::Announcements)? {
        for one in announcements {
            let head = state::head(ledger, namespace, one.intent)?;
            if head.is_some_and(|it| it.phase == Phase::Held && it.approval.digest == one.digest) {
                events.push(Event::People(Box::new(PeopleEvent::Announced(one.clone()))));
            }
        }
    }
    Ok(Transition { events, ..Transition::reply(Reply::Done) })
}
