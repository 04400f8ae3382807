//! What must be true whenever rows change: the permitted changes of phase, and counts that never go
//! below zero.
//!
//! Only a [checked session](crate::session::Session::checked) enforces them. A node does not,
//! because the log of an older release may contain a fault, and must still replay.

use alloc::format;

use types::{Phase, Stamp};

use crate::forms::Fault;
use crate::forms::intents::Head;
use crate::query::Read;
use crate::record::Recorder;

impl<R: Read> Recorder<R> {
    /// Notes on a head that it has changed, and is now in this phase.
    pub(crate) fn mark(&self, head: &mut Head, stamp: Stamp, phase: Phase) -> Result<(), Fault> {
        let before = head.phase;
        if self.is_checked && phase != before && !next_phases(head).contains(&phase) {
            let (before, after) = (before.name(), phase.name());
            return Err(Fault(format!("{} cannot change from {before} to {after}", head.id)));
        }
        (head.phase, head.changed_index, head.changed_at) = (phase, stamp.index, stamp.time);
        Ok(())
    }

    /// A count after a change. `what` names it.
    pub(crate) fn changed_count(&self, count: u64, change: i64, what: &str) -> Result<u64, Fault> {
        if self.is_checked && count.checked_add_signed(change).is_none() {
            return Err(Fault(format!("the count of {what} is {count}, and changes by {change}")));
        }
        Ok(count.saturating_add_signed(change))
    }
}

/// The life cycle: the other phases that an intent may enter.
fn next_phases(head: &Head) -> &'static [Phase] {
    use Phase::{
        Allowed, Blocked, Cancelled, Claimed, Delivered, Expired, Failed, Held, InDoubt, Rejected,
        Succeeded, Superseded,
    };
    match head.phase {
        Held => &[Allowed, Blocked, Rejected, Cancelled, Expired],
        // Nobody claims an undo, only its steps. A restore puts what was allowed in doubt.
        Allowed if head.is_undo() => &[Held, InDoubt, Succeeded, Failed, Cancelled, Expired],
        Allowed => &[Held, Claimed, InDoubt, Blocked, Cancelled, Expired],
        // An attempt that sent nothing is given back, and one that found other rows is held again.
        Claimed => &[Held, Allowed, InDoubt, Succeeded, Failed],
        InDoubt => &[Allowed, Claimed, Succeeded, Failed],
        Succeeded | Delivered | Failed | Blocked | Rejected | Cancelled | Superseded | Expired => {
            &[]
        }
    }
}
