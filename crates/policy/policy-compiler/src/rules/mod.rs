//! The rules, one file each: how a rule is written and which facts it extracts.
//!
//! The file of the same name in [`policy::rules`] describes the rule and judges its facts.

mod allowed_recipients;
mod allowed_types;
mod auto_approve_under;
mod block_if_pii;
mod block_if_terms;
mod destinations;
pub(crate) mod environments;
mod expires_after;
mod field_checks;
mod hold_during;
mod idempotency_key;
pub(crate) mod overwritten;
mod prepared;
mod rate_limits;
mod require_approval;
mod require_approval_for;
mod require_approval_if_changes_over;
mod require_approval_if_clears;
mod require_approval_if_template_error;
mod require_approval_over;
pub(crate) mod require_approvals;
mod require_profile;
mod threshold;

pub(crate) use prepared::{Prepared, RULE_KEYS, RuleScope, options_of, parse_rule};

/// Where a rule is written.
#[derive(Clone, Copy)]
pub(crate) struct Site {
    /// In a policy that requests name, so the rules of existing clients apply.
    pub(crate) named: bool,
}
