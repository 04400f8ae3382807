//! The stored forms of [exclusions](crate::Exclusions): who had a hand in an intent, and how.

use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::AgentId;

/// Why a person's approval does not count. The text follows "you".
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode, thiserror::Error)]
#[cbor(index_only)]
pub enum Exclusion {
    /// They revised the intent, and its rule excludes revisers.
    #[n(0)]
    #[error("revised this intent, and its policy does not let a reviser approve")]
    Revised,
    /// Its rule was lowered after a change of theirs.
    #[n(1)]
    #[error("made a change after which this intent needs fewer or other approvals")]
    Lowered,
    /// They put themselves into a group that it needs.
    #[n(2)]
    #[error("added yourself to a group that this intent needs while it was held")]
    JoinedGroup,
}

/// The people who have changed a held intent or its approval rule.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Involved {
    /// The author of each revision, oldest first.
    #[n(0)]
    pub revisers: Vec<AgentId>,
    /// Those after whose changes the rule was lowered, sorted.
    #[n(1)]
    pub lowered_by: Vec<AgentId>,
}
