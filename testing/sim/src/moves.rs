//! A node that comes back at another address whenever it is restarted.
//!
//! Only one node of a run moves, because a node announces its address to a leader that the other
//! two must be able to elect. For the same reason no node moves in a run that may lose one.

use std::cell::Cell;

use crate::cluster::PEER_PORT;

/// Smaller seeds have no moves, so that the runs which once found a fault stay as they are.
const FIRST_SEED: u64 = 2_000;

/// The node cycles through this many ports, so it also returns to addresses that it had before.
const PORTS: u16 = 3;

#[derive(Default)]
pub(crate) struct Moves {
    node: Option<u64>,
    offset: Cell<u16>,
    has_ended: Cell<bool>,
}

impl Moves {
    /// The remainder of the seed divided by 7 names the node that moves; 0 and 4 to 6 name none.
    pub(crate) fn of(seed: u64, may_lose_a_node: bool) -> Self {
        let node = (seed >= FIRST_SEED && !may_lose_a_node).then_some(seed % 7);
        Self { node, offset: Cell::new(0), has_ended: Cell::new(false) }
    }

    /// From now on the node keeps its address.
    pub(crate) fn end(&self) {
        self.has_ended.set(true);
    }

    /// Prepares the restart of a node, and returns whether it moves.
    pub(crate) fn restart(&self, node: u64) -> bool {
        let moves = self.node == Some(node) && !self.has_ended.get();
        self.offset.set((self.offset.get() + u16::from(moves)) % PORTS);
        moves
    }

    /// The port on which a node listens for other nodes now.
    pub(crate) fn peer_port(&self, node: u64) -> u16 {
        if self.node == Some(node) { PEER_PORT + self.offset.get() } else { PEER_PORT }
    }
}
