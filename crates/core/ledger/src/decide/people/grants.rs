//! What standing approvals and delegations share: how long they last, and how many are stored.

use alloc::format;
use alloc::vec::Vec;

use types::limits::{GRANT_KEPT_MS, GRANT_MS_MAX, GRANTS_MAX, GRANTS_OF_ONE_MAX};
use types::{AgentId, LogTime};

use crate::forms::people::{PeopleEvent, PeopleRefusal};

/// A stored one.
pub(crate) struct Grant {
    pub(crate) key: Vec<u8>,
    /// Its agent, or its delegate.
    pub(crate) of: AgentId,
    /// When it ended, or will.
    pub(crate) ends_at: LogTime,
}

/// Accepts the end of a new one.
pub(crate) fn check_end(now: LogTime, until: LogTime) -> Result<(), PeopleRefusal> {
    let days = GRANT_MS_MAX / (24 * 60 * 60 * 1_000);
    let expected = format!("expected a time in the future, at most {days} days from now");
    PeopleRefusal::unless(now < until && until <= now.plus_ms(GRANT_MS_MAX), "until", &expected)
}

/// Makes room for one more of a principal: forgets those that ended long ago, and at a limit the
/// one that ended first.
pub(crate) fn make_room(
    mut stored: Vec<Grant>,
    of: AgentId,
    now: LogTime,
) -> Result<PeopleEvent, PeopleRefusal> {
    stored.sort_by_key(|grant| grant.ends_at);
    let old = stored.partition_point(|grant| grant.ends_at.plus_ms(GRANT_KEPT_MS) <= now);
    let (old, kept) = stored.split_at(old);
    let mut forgotten: Vec<Vec<u8>> = old.iter().map(|grant| grant.key.clone()).collect();
    let own: Vec<&Grant> = kept.iter().filter(|grant| grant.of == of).collect();
    let first = match (own.len() >= GRANTS_OF_ONE_MAX, kept.len() >= GRANTS_MAX) {
        (true, _) => own.first().copied(),
        (false, true) => kept.first(),
        (false, false) => None,
    };
    match first {
        Some(grant) if now < grant.ends_at => return Err(PeopleRefusal::GrantsFull),
        first => forgotten.extend(first.map(|grant| grant.key.clone())),
    }
    Ok(PeopleEvent::Forgotten(forgotten))
}
