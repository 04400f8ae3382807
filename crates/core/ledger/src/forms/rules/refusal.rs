//! Why a rule does not let an approval count.

use core::fmt;

use minicbor::{Decode, Encode};
use types::{IntentId, SourceLocation};

/// See [`crate::forms::Refusal::RuleBlocks`]. It has no text of the payload, since replies are
/// kept.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RuleRefusal {
    /// The intent that was to be approved.
    #[n(0)]
    pub intent: IntentId,
    /// The rule's file and line.
    #[n(1)]
    pub place: SourceLocation,
    /// What stands in the way.
    #[n(2)]
    pub cause: RuleCause,
}

/// What stands in the way of an approval.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum RuleCause {
    /// A rule that blocks objects now.
    #[n(0)]
    Objects,
    /// A rule that blocks cannot be evaluated.
    #[n(1)]
    Unchecked,
    /// The intent fits alone, but not with those before it in the same decision.
    #[n(2)]
    Together,
    /// A rule that blocks cannot be evaluated for a rollback; from feature level 16 on.
    #[n(3)]
    UncheckedRollback,
}

impl fmt::Display for RuleRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { intent, place: SourceLocation { file, line }, cause } = self;
        write!(f, "the rule at {file}:{line} ")?;
        match cause {
            RuleCause::Objects => write!(
                f,
                "blocks {intent} now; `qgate intent show {intent}` shows its budgets. Reject it, \
                 or approve it once it fits"
            ),
            RuleCause::Unchecked => write!(
                f,
                "may block {intent} and cannot be checked, so nobody can approve it; try again \
                 once the rule or its look-up is repaired, or revise it"
            ),
            RuleCause::UncheckedRollback => write!(
                f,
                "may block {intent} and cannot be checked, so nobody can approve it; repair the \
                 rule or its look-up, or exempt rollbacks from the rule with `!rollback`"
            ),
            RuleCause::Together => write!(
                f,
                "has room for {intent} alone, but not together with the intents before it; \
                 approve those first"
            ),
        }
    }
}
