//! How long the answer to a submit is replayed under its `Idempotency-Key`.
//!
//! Invariant: from feature level 5 on it is kept until a day after its intent has ended, so a run
//! that resumes after a weekend gets its intent and not a second one. Ending an intent touches no
//! key: each is looked at when it is due, and put on the schedule again.

use types::codec::decode;
use types::levels::GUARDED_CALLS_LEVEL;
use types::limits::REQUEST_KEY_KEPT_MS;
use types::{IntentId, LogTime, NamespaceId};

use crate::query::state;
use crate::read::{Fault, Read};
use crate::reply::Reply;
use crate::rows::{RequestKeyRow, StoredAnswer};

/// Until when a key is kept at least, as far as is known now.
pub(crate) fn kept_until(
    ledger: &impl Read,
    now: LogTime,
    namespace: NamespaceId,
    row: &RequestKeyRow,
) -> Result<LogTime, Fault> {
    if now < row.kept_until {
        return Ok(row.kept_until);
    }
    let intent = match &row.answer {
        StoredAnswer::Submitted(intent) => *intent,
        StoredAnswer::Reply(bytes) => match decode(bytes, "reply")? {
            Reply::Joined(open) => open.id,
            _ => return Ok(row.kept_until),
        },
    };
    Ok(needed_until(ledger, now, namespace, intent)?.max(row.kept_until))
}

/// Until when answers about an intent are needed at least, as far as is known now.
pub(crate) fn needed_until(
    ledger: &impl Read,
    now: LogTime,
    namespace: NamespaceId,
    intent: IntentId,
) -> Result<LogTime, Fault> {
    if state::feature_level(ledger)? < GUARDED_CALLS_LEVEL {
        return Ok(LogTime::default());
    }
    // An intent is archived only after its keys have expired.
    let Some(head) = state::head(ledger, namespace, intent)? else { return Ok(LogTime::default()) };
    let earliest_end = if head.phase.is_terminal() { head.changed_at } else { now };
    Ok(earliest_end.plus_ms(REQUEST_KEY_KEPT_MS))
}

/// Whether an answer is kept under this key.
///
/// # Errors
/// [`Fault`] if state cannot be read.
pub fn is_known(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
    key: &crate::command::RequestKey,
) -> Result<bool, Fault> {
    for bound in key.bindings() {
        if ledger.get(&crate::table::request_key(namespace, &bound.digest))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}
