//! Checks the leaves of a log as a whole: log index and time never decrease, and every intent has a
//! valid life cycle.

use ledger::forms::audit::Leaf;
use types::{LogIndex, LogTime};

use crate::fault::Fault;
use crate::lifecycle::Lifecycles;

/// Log position and time of the last leaf.
#[derive(Default)]
pub(crate) struct Order {
    at: (LogIndex, u32),
    time: LogTime,
}

impl Order {
    pub(crate) fn take(&mut self, leaf: &Leaf) -> Result<(), Fault> {
        let wrong = |what: &str| Fault::Meaning(leaf.sequence, what.into());
        let at = (leaf.index, leaf.position);
        if at < self.at {
            return Err(wrong("its log position is before that of the previous leaf"));
        }
        if leaf.time < self.time {
            return Err(wrong("time went back"));
        }
        (self.at, self.time) = (at, leaf.time);
        Ok(())
    }
}

/// Checks what the leaves of a log say, one after the other. It checks no hash or signature.
#[derive(Default)]
pub struct LogChecker {
    order: Order,
    lives: Lifecycles,
}

impl LogChecker {
    /// For a log from its first leaf on, or for a later part of it.
    #[must_use]
    pub fn new(from: u64) -> Self {
        let lives =
            if from == 0 { Lifecycles::from_the_beginning() } else { Lifecycles::default() };
        Self { lives, ..Self::default() }
    }

    /// Continues with the next leaf.
    ///
    /// # Errors
    /// The [`Fault`] names the rule that the leaf violates.
    pub fn take(&mut self, leaf: &Leaf) -> Result<(), Fault> {
        self.order.take(leaf)?;
        self.lives.take(leaf)
    }

    pub(crate) fn warnings(&self) -> impl Iterator<Item = String> {
        self.lives.warnings()
    }

    pub(crate) fn intents(&self) -> u64 {
        self.lives.begun()
    }
}
