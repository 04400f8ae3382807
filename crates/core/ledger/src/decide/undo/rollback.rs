//! Rollbacks: an intent that restores what another one changed.
//!
//! A rollback is an intent like any other: judged, approved, carried out once, and it can be rolled
//! back itself. It opens no dedup window and matches none. Invariant: at most one rollback of an
//! intent is active, and none follows one that has restored everything.

use types::{Digest, Feature, IntentId, LogTime, NamespaceId, Role};

use crate::decide::undo::guarded_rollback;
use crate::forms::access::AgentRow;
use crate::forms::retention::RetentionRefusal;
use crate::forms::{Fault, Refusal, Stop};
use crate::query::people::viewer::head_for;
use crate::query::undo::rollbacks::rolled_back_by;
use crate::query::undo::undos::reserving_undo;
use crate::query::{Read, previews, state};

/// Who may request one, besides those who may submit.
pub(crate) fn may_ask(role: Role) -> bool {
    role.may_submit() || role.may_decide()
}

/// Accepts the rollback of an intent.
///
/// # Errors
/// Refused for others than its own agent, reviewers and admins, unless it wrote something, where
/// the previous values were not kept, and during or after another rollback of it, unless it
/// `continues` that one. An open undo of it counts as such a rollback.
pub(crate) fn check(
    ledger: &impl Read,
    namespace: NamespaceId,
    first: IntentId,
    continues: Option<IntentId>,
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
    if let Some(by) = reserving_undo(ledger, namespace, first)? {
        return Err(Refusal::RolledBack { id: first, by }.into());
    }
    if guarded_rollback::check(ledger, namespace, &head)? {
        return Ok(());
    }
    let kept = previews::preview_row(ledger, namespace, first)?;
    if kept.is_none_or(|row| row.rows.is_none()) {
        return Err(Refusal::NoRows { id: first }.into());
    }
    match rolled_back_by(ledger, namespace, &head)? {
        Some(by) if continues != Some(by) => Err(Refusal::RolledBack { id: first, by }.into()),
        _ => Ok(()),
    }
}

/// The key by which the rollback of `original` waits for its turn. Unless the destination has
/// `order_by`, the rollbacks of a resource's records run one at a time, in the order of the log.
pub(crate) fn order_key(
    ledger: &impl Read,
    namespace: NamespaceId,
    original: IntentId,
) -> Result<Option<Digest>, Fault> {
    let original = state::expect_head(ledger, namespace, original)?;
    if original.order_key.is_some()
        || !state::has_feature(ledger, Feature::Undo)?
        || previews::preview_row(ledger, namespace, original.id)?.is_none()
    {
        return Ok(original.order_key);
    }
    let resource = state::resource(ledger, namespace, &original)?;
    Ok(Some(Digest::of_parts(&[b"rollbacks", resource.as_bytes()])))
}
