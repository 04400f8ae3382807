//! Rollbacks: an intent that restores what another one changed.
//!
//! A rollback is an intent like any other: judged, approved, carried out once, and it can be rolled
//! back itself. It opens no dedup window and matches none. Invariant: at most one rollback of an
//! intent is active, and an intent is rolled back once.

use types::{IntentId, LogTime, NamespaceId, Phase, Role};

use crate::command::retention::RetentionRefusal;
use crate::intents::{guarded_rollback, preview};
use crate::people::viewer::head_for;
use crate::query::state;
use crate::read::{Fault, Read};
use crate::reply::Refusal;
use crate::rows::{AgentRow, Head};
use crate::transition::Stop;

/// Who may request one, besides those who may submit.
pub(crate) fn may_ask(role: Role) -> bool {
    role.may_submit() || role.may_decide()
}

/// Accepts the rollback of an intent.
///
/// # Errors
/// Refused for others than its own agent, reviewers and admins, unless it wrote something, where
/// the previous values were not kept, and during or after another rollback of it.
pub(crate) fn check(
    ledger: &impl Read,
    namespace: NamespaceId,
    first: IntentId,
    person: &AgentRow,
    now: LogTime,
) -> Result<(), Stop> {
    let head = head_for(ledger, namespace, person, first, now)?;
    if !head.may_be_undone_by(person) {
        return Err(Refusal::NotYours { id: first }.into());
    }
    if !head.has_written() {
        return Err(Refusal::NothingWritten { id: first, phase: head.phase }.into());
    }
    if let Some(gone) = state::content(ledger, namespace, first, head.revision)?.redacted {
        return Err(RetentionRefusal::Redacted { id: first, at: gone.at }.into());
    }
    if guarded_rollback::check(ledger, namespace, &head)? {
        return Ok(());
    }
    let kept = preview::row(ledger, namespace, first)?;
    if kept.is_none_or(|row| row.rows.is_none()) {
        return Err(Refusal::NoRows { id: first }.into());
    }
    match standing(ledger, namespace, &head)? {
        Some(by) => Err(Refusal::RolledBack { id: first, by }.into()),
        None => Ok(()),
    }
}

/// The rollback of an intent that is under way, or has succeeded.
pub(crate) fn standing(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    head: &Head,
) -> Result<Option<IntentId>, Fault> {
    let Some(id) = head.undone_by else { return Ok(None) };
    let rollback = state::expect_head(ledger, namespace, id)?;
    let undone = rollback.phase == Phase::Succeeded
        && match rollback.undone_by {
            // A rollback that was rolled back itself does not count.
            Some(next) => state::expect_head(ledger, namespace, next)?.phase == Phase::Succeeded,
            None => false,
        };
    let alive = !rollback.phase.is_terminal() || rollback.phase == Phase::Succeeded;
    Ok((alive && !undone).then_some(id))
}
