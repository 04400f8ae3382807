//! How far pruning has come, and what stops it: legal holds, and a pause. Retention waits for a day
//! after log time has jumped, in case the clocks are wrong.
//!
//! A running leader commits an entry every hour even when it is idle. A gap of days between two
//! entries therefore means that the cluster was stopped, and may have started with a wrong date.

use alloc::vec::Vec;

use types::codec::decode;
use types::{Feature, LegalHoldId, LogTime, NamespaceId};

use crate::forms::Fault;
use crate::forms::intents::{Content, Head};
use crate::forms::retention::{LegalHold, PruningRow};
use crate::forms::table::{self, Meta, Table};
use crate::query::read::{Direction, Read};
use crate::query::state;

const PAUSE_MS: u64 = 24 * 60 * 60 * 1_000;

/// Longer than the pause, so that a node which runs once a day still erases.
const JUMP_MS_MIN: u64 = 2 * PAUSE_MS;

/// The end of the latest pause, which may have passed.
///
/// # Errors
/// [`Fault`] if the state cannot be read.
pub fn retention_paused_until(ledger: &(impl Read + ?Sized)) -> Result<Option<LogTime>, Fault> {
    state::row(ledger, &table::meta(Meta::RetentionPause), |bytes| decode(bytes, "retention pause"))
}

/// The end of the pause that begins if an entry at `next` follows one at `last`.
pub(crate) fn after_gap(
    ledger: &impl Read,
    last: LogTime,
    next: LogTime,
) -> Result<Option<LogTime>, Fault> {
    let pauses =
        next.since_ms(last) >= JUMP_MS_MIN && state::has_feature(ledger, Feature::TimeJumps)?;
    Ok(pauses.then(|| next.plus_ms(PAUSE_MS)))
}

/// The active legal hold with this id.
pub(crate) fn legal_hold(
    ledger: &impl Read,
    namespace: NamespaceId,
    id: LegalHoldId,
) -> Result<Option<LegalHold>, Fault> {
    let key = table::legal_hold(namespace, id);
    state::row(ledger, &key, |bytes| decode(bytes, "legal hold"))
}

/// The first of these that covers an intent: nothing of it may be erased.
pub(crate) fn covering(holds: &[LegalHold], head: &Head, content: &Content) -> Option<LegalHoldId> {
    let resource = &content.proposal.destination;
    holds.iter().find(|hold| hold.scope.covers(head, resource)).map(|hold| hold.id)
}

/// The legal holds of a namespace, oldest first.
pub fn legal_holds(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<Vec<LegalHold>, Fault> {
    let prefix = table::prefix(namespace, Table::LegalHolds);
    let (mut holds, mut broken) = (Vec::new(), None);
    ledger.scan(&prefix, &table::end_of(&prefix), Direction::Ascending, &mut |_, bytes| {
        match decode::<LegalHold>(bytes, "legal hold") {
            Ok(hold) => holds.push(hold),
            Err(error) => broken = Some(error),
        }
        state::go_on(broken.is_none())
    })?;
    broken.map_or(Ok(holds), |error| Err(error.into()))
}

/// The progress of pruning in a namespace.
pub(crate) fn pruning(
    ledger: &(impl Read + ?Sized),
    namespace: NamespaceId,
) -> Result<PruningRow, Fault> {
    let row = state::row(ledger, &table::pruning(namespace), |bytes| decode(bytes, "pruning"))?;
    Ok(row.unwrap_or_default())
}
