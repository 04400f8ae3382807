//! Who may suspend and resume whom, and what a suspension ends.
//!
//! Invariant: a reviewer never undoes what an admin did, and no session from before a suspension
//! works after it.

use alloc::boxed::Box;
use alloc::vec::Vec;

use types::{AgentStatus, Feature, LogTime, Role};

use crate::forms::access::{AccessEvent, AgentRow, KeyRow};
use crate::forms::people::{PeopleRefusal, SuspendedBy};
use crate::forms::{Event, Fault, Stop};
use crate::query::access::live_key;
use crate::query::{Read, state};

/// Checks a change of status, and notes in the row who suspends. Returns the event for whatever
/// changes besides the status, which is nothing below feature level 11.
///
/// # Errors
/// Refused for a reviewer, if the principal is a person or somebody else's suspension would end.
pub(crate) fn change(
    ledger: &impl Read,
    now: LogTime,
    by: Role,
    row: &mut AgentRow,
    status: AgentStatus,
) -> Result<Option<Event>, Stop> {
    if !state::has_feature(ledger, Feature::Review)? {
        return Ok(None);
    }
    let is_suspended = row.status == AgentStatus::Suspended;
    let resumes = is_suspended && status == AgentStatus::Active;
    if !by.may_administer() && !row.role.is_for_programs() {
        return Err(PeopleRefusal::NotAProgram.into());
    }
    if !by.may_administer() && resumes && row.suspended_by != Some(SuspendedBy::Reviewer) {
        return Err(PeopleRefusal::SuspendedByAdmin(row.id).into());
    }
    let suspended_by = match status {
        // An admin also takes over an existing suspension, so that nobody else can end it.
        AgentStatus::Suspended if by.may_administer() => Some(SuspendedBy::Admin),
        AgentStatus::Suspended if is_suspended => row.suspended_by,
        AgentStatus::Suspended => Some(SuspendedBy::Reviewer),
        AgentStatus::Active | AgentStatus::Revoked => None,
    };
    if suspended_by == row.suspended_by && !resumes {
        return Ok(None);
    }
    // The start of a suspension from below this feature level is not known, so its end counts.
    let is_unrecorded = !is_suspended || row.suspended_by.is_none();
    if let Some(identity) = row.identity.as_mut().filter(|_| is_unrecorded) {
        identity.suspended_at = Some(now.0 / 1_000);
    }
    row.suspended_by = suspended_by;
    // Sessions are refused while the suspension lasts, and their holders are told why. Ending them
    // at its end also covers a suspension that began below this feature level.
    let ended = if resumes { end_sessions(ledger, row, now)? } else { Vec::new() };
    Ok(Some(AccessEvent::Updated(Box::new(row.clone()), ended).into()))
}

/// The live sessions of a principal, as they are stored once they have ended. API keys stay valid.
pub(crate) fn end_sessions(
    ledger: &(impl Read + ?Sized),
    row: &AgentRow,
    now: LogTime,
) -> Result<Vec<KeyRow>, Fault> {
    let mut ended = Vec::new();
    for id in row.keys.iter().filter(|_| row.identity.is_some()) {
        let Some(session) = live_key(ledger, *id, now)? else { continue };
        // Not `now`, which a view or a node that lags behind would take for the future.
        let (expires_at, kept_until) = (Some(LogTime(0)), session.expires_at);
        ended.push(KeyRow { expires_at, kept_until, ..session });
    }
    Ok(ended)
}
