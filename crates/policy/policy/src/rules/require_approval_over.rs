//! `require_approval_over: N`: a person decides above N records.
//!
//! In a gate 0 is a real threshold and an unknown count holds; in a named policy 0 switches the
//! rule off and an unknown count leaves it to later steps, as existing clients know it.

use minicbor::{Decode, Encode};

use super::result::RuleResult;
use super::threshold::Threshold;
use crate::facts::{Facts, Finding};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RequireApprovalOver {
    /// Holds above it.
    #[n(0)]
    pub threshold: Threshold,
}

impl RequireApprovalOver {
    /// The rule's key in a document.
    pub const KEY: &'static str = "require_approval_over";

    pub(super) fn judge(
        &self,
        facts: &Facts,
        named: bool,
        finding: &Finding,
    ) -> Option<RuleResult> {
        match self.threshold.counted(facts, finding) {
            Err(saying) => Some(saying),
            Ok(Some(count)) if count > self.threshold.limit => Some(self.threshold.exceeded(count)),
            Ok(None) if !named => Some(Threshold::unknown()),
            Ok(_) => None,
        }
    }
}
