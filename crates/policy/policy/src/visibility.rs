//! `visible_to`: the groups that can see the intents of a gate.
//!
//! An intent keeps the restrictions that it was judged with, so that deleting a gate reveals
//! nothing. Invariant: a person must be admitted by every gate that restricts the intent.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// The key in a policy file.
pub const VISIBLE_TO: &str = "visible_to";

/// The `visible_to` of a gate.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct VisibleTo {
    /// Its line, from 1.
    #[n(0)]
    pub line: u32,
    /// At least one group. A member of any of them is admitted.
    #[n(1)]
    pub groups: Vec<String>,
}

/// What an intent remembers of a gate with `visible_to`.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Restriction {
    /// The gate's [`crate::GateRules::history_name`].
    #[n(0)]
    pub gate: String,
    /// The groups that the gate listed then. They apply once the gate or its key is removed.
    #[n(1)]
    pub groups: Vec<String>,
    /// Whether the gate's `when` could not be evaluated, so that it may turn out not to apply.
    #[n(2)]
    pub is_provisional: bool,
}

impl Restriction {
    /// The same restriction, which no later judgement lifts.
    #[must_use]
    pub fn settled(&self) -> Self {
        Self { is_provisional: false, ..self.clone() }
    }
}
