//! `auto_approve_under: N`: nobody needs to decide up to N records.
//!
//! In a gate it holds above N and says nothing below. In a named policy it is the only rule that
//! allows, and only where the agent sent a count or the rule names its own path; 0 switches it off.

use alloc::format;

use minicbor::{Decode, Encode};
use types::Outcome;

use super::result::RuleResult;
use super::threshold::Threshold;
use crate::facts::{Facts, Finding};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AutoApproveUnder {
    /// The largest count that passes.
    #[n(0)]
    pub threshold: Threshold,
}

impl AutoApproveUnder {
    /// The rule's key in a document.
    pub const KEY: &'static str = "auto_approve_under";

    pub(super) fn judge(
        &self,
        facts: &Facts,
        named: bool,
        finding: &Finding,
    ) -> Option<RuleResult> {
        let limit = self.threshold.limit;
        let counted = match self.threshold.counted(facts, finding) {
            Err(saying) => return Some(saying),
            Ok(counted) => counted,
        };
        if !named {
            return match counted {
                None => Some(Threshold::unknown()),
                Some(count) if count > limit => Some(self.threshold.exceeded(count)),
                Some(_) => None,
            };
        }
        let given = facts.claimed_count.is_some() || matches!(finding, Finding::Count(_));
        counted.filter(|count| given && *count <= limit).map(|count| {
            let shown = self.threshold.shown();
            let message =
                format!("Record count {count} is within auto-approve threshold ({shown})");
            RuleResult::new(Outcome::Allow, message)
        })
    }
}
