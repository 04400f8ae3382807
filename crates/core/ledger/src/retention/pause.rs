//! Retention waits for a day after log time has jumped, in case the clocks were wrong.
//!
//! A running leader commits an entry every hour even when it is idle. A gap of days between two
//! entries therefore means that the cluster was stopped, and may have started with a wrong date.

use types::codec::decode;
use types::{Feature, LogTime};

use crate::query::state;
use crate::read::{Fault, Read};
use crate::table::{self, Meta};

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
