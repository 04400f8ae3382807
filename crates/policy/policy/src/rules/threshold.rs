//! The threshold on a count or an amount that two rules share.
//!
//! Inclusive on the approving side: a limit of 100 lets 100 pass. A rule may name the path of its
//! own count: there an array counts its length, a number counts itself. With `records` it names the
//! path of the records.
//! In a gate facts hold what exceeds the limit, because they know what was counted where; judgement
//! holds it in a named policy, and wherever the agent's count is the larger one.
//! Invariant: an agent's count below ours is never trusted, and it stands in for an unknown one
//! only where records are in a file or no payload was sent.

use alloc::format;
use alloc::string::String;

use super::result::RuleResult;
use minicbor::{Decode, Encode};
use types::Outcome;

use crate::facts::{Facts, Finding};

/// A limit and what it counts.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Threshold {
    /// The largest count that passes.
    #[n(0)]
    pub limit: u64,
    /// Dot path of the count in the payload, else metadata; absent means the record count.
    #[n(1)]
    pub count: Option<String>,
    /// The path is that of the records to count.
    #[cbor(n(2), skip_if = "types::codec::is_false")]
    pub is_records: bool,
    /// The limit where it is an amount with a fraction, such as 99.99; `limit` is its whole part.
    #[n(3)]
    pub amount: Option<String>,
}

impl Threshold {
    /// The hold for a count above the limit.
    pub(super) fn exceeded(&self, count: u64) -> RuleResult {
        RuleResult::new(Outcome::Hold, self.exceeded_message(count))
    }

    /// The message for a count above the limit.
    pub fn exceeded_message(&self, count: u64) -> String {
        let limit = self.shown();
        format!("Record count {count} exceeds auto-approve threshold ({limit})")
    }

    /// The limit as the document has it.
    pub fn shown(&self) -> String {
        self.amount.clone().unwrap_or_else(|| format!("{}", self.limit))
    }

    /// The hold for a count that nobody knows.
    pub(super) fn unknown() -> RuleResult {
        let message = "Record count is unknown: nothing to count and no count was sent";
        RuleResult::new(Outcome::Hold, message.into())
    }

    /// The count that the limit applies to.
    ///
    /// # Errors
    /// A hold, if the agent claims fewer records than the rule's own path shows.
    pub(super) fn counted(
        &self,
        facts: &Facts,
        finding: &Finding,
    ) -> Result<Option<u64>, RuleResult> {
        let Finding::Count(count) = finding else { return Ok(facts.count()) };
        // Without a path, it is the count of a gate that declares its records.
        let Some(path) = &self.count else { return Ok(facts.claimed_count.max(Some(*count))) };
        match facts.claimed_count {
            Some(claim) if claim < *count => {
                let message = format!("Record count {claim} is below the {count} at '{path}'");
                Err(RuleResult::new(Outcome::Hold, message))
            }
            claim => Ok(claim.max(Some(*count))),
        }
    }
}
