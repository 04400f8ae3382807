//! Announcing escalations. Who may approve follows from the time of a vote alone
//! ([`crate::query::Roster::counts_for`]); the tick only tells people, and the audit log.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::{IntentId, LogTime, NamespaceId, Phase};

use crate::forms::people::PeopleEvent;
use crate::forms::{Event, Fault, elsewhere};
use crate::query::{Ballot, Read, Roster, state};

/// The event of the escalations of an intent that begin at this time, for groups whose approval is
/// still missing.
pub(crate) fn due(
    ledger: &impl Read,
    namespace: NamespaceId,
    id: IntentId,
    at: LogTime,
    now: LogTime,
) -> Result<Option<Event>, Fault> {
    let head = state::head(ledger, namespace, id)?;
    let Some(head) = head.filter(|head| head.phase == Phase::Held && now < head.expires_at) else {
        return Ok(None);
    };
    let seats = Roster::new(ledger, namespace).tally(Ballot::of(&head), now)?.seats;
    let open =
        head.approval.rule.all_of.iter().enumerate().filter(|(at, _)| seats.free_in(*at) > 0);
    let escalations = open.filter_map(|(_, need)| need.escalation.as_ref());
    let begun = escalations.filter(|one| head.submitted_at.plus_ms(one.after_ms) == at);
    let mut groups: Vec<_> = begun.map(|one| one.to.clone()).collect();
    groups.sort();
    groups.dedup();
    groups.truncate(types::limits::GROUPS_MAX);
    let is_news = !groups.is_empty();
    let event = Event::People(Box::new(PeopleEvent::Escalated(id, at, groups)));
    Ok(is_news.then(|| elsewhere(namespace, event)))
}
