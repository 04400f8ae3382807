//! Crash points: the process aborts at a named write boundary, as a kill would stop it.
//!
//! What was written and not synced survives that, since the system still holds it; a power failure
//! would lose it. So these points test the order and atomicity of writes, not that they are synced:
//! `tests/cluster/synced.rs` checks the syncs themselves.
//! Invariant: every boundary between two writes that must be atomic has a point.

use crate::{Bug, armed};

/// Every point, in the order of the code; the crash tests go through this list.
pub const CRASH_POINTS: &[&str] = &[
    "log.append.before",
    "log.append.after",
    "log.sync.before",
    "log.sync.after",
    "log.vote.before",
    "log.vote.after",
    "log.truncate.before",
    "log.truncate.marked",
    "log.truncate.after",
    "log.purge.before",
    "log.purge.after",
    "log.purge.files",
    "mark.before",
    "mark.after",
    "state.write.before",
    "state.write.after",
    "state.flush.before",
    "state.flush.after",
    "checkpoint.begin",
    "checkpoint.image",
    "checkpoint.manifest",
    "checkpoint.renamed",
    "checkpoint.published",
    "install.verified",
    "install.marked",
    "install.copied",
    "install.switched",
    "install.reopened",
    "install.published",
    "install.cleared",
    "rewrite.step",
    "rewrite.ended",
    "erasure.tables",
    "erasure.log",
    "erasure.no_snapshot",
    "erasure.snapshots",
];

/// Aborts the process if this point is armed and its turn has come.
#[inline]
pub fn crash_point(name: &str) {
    let mut points = CRASH_POINTS.iter().zip(Bug::ALL.len()..);
    if points.any(|(point, number)| armed::is(number) && *point == name) {
        armed::abort_at_its_turn();
    }
}
