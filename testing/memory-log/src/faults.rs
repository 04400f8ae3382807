//! The faults of one node: lost replies, a full queue, damaged rows and lag.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use cluster_log::ProposeError;
use ledger::forms::Fault;

use crate::handle::MemoryLog;

impl MemoryLog {
    /// The next commands through this handle are applied, and answered with
    /// [`ProposeError::Unknown`].
    pub fn lose_replies(&self, count: usize) {
        self.replies_to_lose.store(count, Ordering::SeqCst);
    }

    /// After this many reads of the state, the next meets damage and the node leaves service.
    pub fn damage_after(&self, reads: isize) {
        self.good_reads.store(reads, Ordering::SeqCst);
    }

    /// Whether a read has met damage.
    pub fn is_damaged(&self) -> bool {
        self.good_reads.load(Ordering::SeqCst) < 0
    }

    /// Makes this node lag: later entries are not visible before a linearizable read.
    pub fn fall_behind(&self) {
        let state = self.state.read_recursive().clone();
        *self.stale.lock() = Some(Arc::new(state));
    }

    pub(crate) fn loses_reply(&self) -> bool {
        take_one(&self.replies_to_lose) || self.deaf.load(Ordering::SeqCst)
    }

    pub(crate) fn take_place_in_queue(&self) -> Result<(), ProposeError> {
        let has_place = !self.full.load(Ordering::SeqCst) && take_one(&self.places);
        if has_place { Ok(()) } else { Err(ProposeError::QueueFull) }
    }

    pub(crate) fn count_read(&self) -> Result<(), Fault> {
        let is_good = self.good_reads.fetch_sub(1, Ordering::SeqCst) > 0;
        if is_good { Ok(()) } else { Err(Fault("block checksum mismatch".into())) }
    }
}

fn take_one(count: &AtomicUsize) -> bool {
    count.fetch_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1)).is_ok()
}
