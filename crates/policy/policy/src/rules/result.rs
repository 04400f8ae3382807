//! What one rule says of an intent.

use alloc::string::String;
use alloc::vec::Vec;

use types::{Hit, Outcome};

use crate::facts::Objection;

/// The result of a rule.
pub(crate) struct RuleResult {
    pub(crate) outcome: Outcome,
    pub(crate) message: String,
    pub(crate) hits: Vec<Hit>,
    pub(crate) total: u64,
}

impl RuleResult {
    pub(crate) fn new(outcome: Outcome, message: String) -> Self {
        Self { outcome, message, hits: Vec::new(), total: 0 }
    }

    pub(crate) fn found(outcome: Outcome, found: &Objection) -> Self {
        Self {
            outcome,
            message: found.message.clone(),
            hits: found.hits.clone(),
            total: found.total,
        }
    }
}
