//! `require_approval: always`: a person decides, whatever the payload says.

use minicbor::{Decode, Encode};
use types::Outcome;

use super::result::RuleResult;

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RequireApproval {}

impl RequireApproval {
    /// The rule's key in a document.
    pub const KEY: &'static str = "require_approval";

    pub(super) fn judge(&self) -> RuleResult {
        RuleResult::new(Outcome::Hold, "Policy requires human approval".into())
    }
}
