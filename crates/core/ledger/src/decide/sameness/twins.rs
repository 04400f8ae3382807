//! Twins: open intents with the same agent, verified user, resource, action, trigger, payload and
//! place.
//!
//! Twins do not join if their metadata differs, yet one may be a retry of the other, for example
//! from a process that was restarted. A submit can therefore ask to be refused while it has twins.
//! A namespace gets its index of them when a submit first asks, so that others pay nothing for it.
//! Invariant: such a submit is accepted only if every joinable intent is in the index.

use alloc::vec::Vec;

use types::limits::{TWINS_INDEXED_MAX, TWINS_LISTED_MAX};
use types::{Digest, IntentId, NamespaceId};

use crate::decide::release::context::Context;
use crate::decide::sameness::join::joinable;
use crate::decide::sameness::submission::Submission;
use crate::decide::transition::Transition;
use crate::forms::intents::OpenEvent;
use crate::forms::sameness::{Comparison, IndexRow, Write, index_key};
use crate::forms::table::{self, Table};
use crate::forms::{Event, Fault, Reply};
use crate::query::outward::keys;
use crate::query::{Read, decoded, state};

/// What a submit adds to the index.
#[derive(Default)]
pub(crate) struct TwinIndex {
    /// For the older intents that it has looked at.
    events: Vec<Event>,
    /// The digest of its own intent, if the namespace has an index.
    own: Option<Digest>,
}

impl TwinIndex {
    /// Adds the events that keep the index to the result of the submit.
    pub(crate) fn update(mut self, done: &mut Transition) {
        done.events.append(&mut self.events);
        if let Some((intent, digest)) = done.accepted().map(|head| head.id).zip(self.own) {
            done.events.push(Event::Open(OpenEvent::TwinIndexed { intent, digest }));
        }
    }
}

/// Returns a refusal if the submit refuses its twins, and may have one that it does not join.
pub(crate) fn look(
    context: &Context<'_, impl Read>,
    submission: &Submission<'_>,
) -> Result<(Option<Reply>, TwinIndex), Fault> {
    let Context { ledger, namespace, .. } = *context;
    let stored = decoded::row::<IndexRow>(ledger, &index_key(namespace), "index of twins")?;
    let write = submission.write();
    if submission.command.refuses_twins != Some(true) {
        let own = stored.map(|_| write.stored_digest(Comparison::Twin));
        return Ok((None, TwinIndex { own, ..TwinIndex::default() }));
    }
    let wanted = write.known_digests(Comparison::Twin);
    let (mut twins, mut is_complete) = (indexed(ledger, namespace, &wanted)?, true);
    let mut events = Vec::new();
    let from = match stored {
        Some(row) => row.next.clone(),
        None => Some(table::prefix(namespace, Table::Joinable)),
    };
    if let Some(from) = from {
        let Backlog { intents, next } = backlog(ledger, namespace, &from)?;
        for (intent, digest) in intents {
            twins.extend(wanted.contains(&digest).then_some(intent));
            events.push(Event::Open(OpenEvent::TwinIndexed { intent, digest }));
        }
        is_complete = next.is_none();
        events.push(Event::Open(OpenEvent::TwinIndexAdvanced { next }));
    }
    // The intent that this submit joins is no reason to refuse it. That intent might end before
    // the caller submits again, and two equal calls that overlap would then both write.
    let joined = if twins.is_empty() { None } else { joinable(context, submission)? };
    let joined = joined.map(|head| head.id);
    let is_refused = twins.iter().any(|twin| Some(*twin) != joined) || !is_complete;
    let index = TwinIndex { events, own: wanted.first().copied() };
    Ok((is_refused.then(|| refusal(twins, is_complete)), index))
}

/// The intents under these digests, with one more than a reply lists if there are that many.
fn indexed(
    ledger: &impl Read,
    namespace: NamespaceId,
    digests: &[Digest],
) -> Result<Vec<IntentId>, Fault> {
    let mut found = Vec::new();
    for digest in digests {
        let list = table::with_digest(namespace, Table::Twins, digest);
        let listed = keys(ledger, &list, &table::end_of(&list), TWINS_LISTED_MAX + 1)?;
        found.extend(listed.iter().filter_map(|key| table::last_u64(key)).map(IntentId));
    }
    Ok(found)
}

/// The joinable intents that one submit adds to the index.
struct Backlog {
    intents: Vec<(IntentId, Digest)>,
    next: Option<Vec<u8>>,
}

fn backlog(ledger: &impl Read, namespace: NamespaceId, from: &[u8]) -> Result<Backlog, Fault> {
    let end = table::end_of(&table::prefix(namespace, Table::Joinable));
    let mut listed = keys(ledger, from, &end, TWINS_INDEXED_MAX + 1)?.into_iter();
    let mut intents = Vec::new();
    for key in listed.by_ref().take(TWINS_INDEXED_MAX) {
        let id = IntentId(table::last_u64(&key).unwrap_or_default());
        let agent = state::expect_head(ledger, namespace, id)?.agent;
        // An agent repeats what it sent, also after a revision.
        let content = state::content(ledger, namespace, id, 1)?;
        intents.push((id, Write::from_content(agent, &content).stored_digest(Comparison::Twin)));
    }
    Ok(Backlog { intents, next: listed.next() })
}

fn refusal(mut twins: Vec<IntentId>, is_complete: bool) -> Reply {
    twins.sort_unstable();
    twins.dedup();
    let is_complete = is_complete && twins.len() <= TWINS_LISTED_MAX;
    twins.truncate(TWINS_LISTED_MAX);
    Reply::Twins { twins, is_complete }
}
