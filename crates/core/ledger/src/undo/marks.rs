//! What the heads and the audit leaves of intents say about undos.

use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{IntentId, Phase};

/// The part that an intent has in an undo.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum UndoPart {
    /// It is the undo, on which people decide.
    #[n(0)]
    Whole,
    /// It is a rollback that this undo has submitted.
    #[n(1)]
    StepOf(#[n(0)] IntentId),
}

/// The writes that stop satisfying `require_earlier` once a rollback may have changed the target.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Revoked {
    /// The writes.
    #[n(0)]
    pub writes: Vec<IntentId>,
    /// Whether their marks are taken back at present.
    #[n(1)]
    pub is_applied: bool,
}

/// The audit leaves of undos; from feature level 16 on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum LeafUndo {
    /// The leaf's intent is an undo.
    #[n(0)]
    Started {
        /// How many writes it covers.
        #[n(0)]
        writes: u64,
        /// How many steps it has.
        #[n(1)]
        steps: u64,
        /// How many intents it withdraws.
        #[n(2)]
        withdrawn: u64,
    },
    /// The leaf's intent is a step of this undo.
    #[n(1)]
    StepOf(#[n(0)] IntentId),
    /// The undo has ended in this phase.
    #[n(2)]
    Finished(#[n(0)] Phase),
}
