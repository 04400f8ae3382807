//! Which node is down. The faults and the operator who makes mistakes both need to know.

use std::cell::Cell;

#[derive(Default)]
pub(crate) struct Outage {
    /// The node that crashed last, until it restarts.
    pub(crate) down: Cell<Option<u64>>,
    pub(crate) kept_down: Cell<Option<u64>>,
}

impl Outage {
    pub(crate) fn crashed(&self, node: u64) {
        self.down.set(Some(node));
    }

    pub(crate) fn restarts(&self, node: u64) {
        self.down.set(self.down.get().filter(|down| *down != node));
    }

    /// Whether a node must stay down, because a pending mistake would be valid if it came back.
    pub(crate) fn keeps_down(&self, node: u64) -> bool {
        self.kept_down.get() == Some(node)
    }
}
