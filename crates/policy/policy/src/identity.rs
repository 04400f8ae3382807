//! The stable ids of rules, by which reasons are compared.
//!
//! Invariant: an id depends only on the history name of a scope and on what the rule asks. Stored
//! reasons and standing approvals have these ids, so their computation never changes.

use types::codec::encode;
use types::{Cause, Digest, ReasonIdentity};

use crate::facts::ScopeRef;
use crate::rules::RuleKind;
use crate::set::PolicySet;

impl PolicySet {
    /// The identity of a reason under the name `key`. Without a rule it belongs to the scope as a
    /// whole, as that of a `when` does.
    #[must_use]
    pub fn reason_identity(
        &self,
        scope: ScopeRef,
        key: &str,
        rule: Option<&RuleKind>,
        cause: Cause,
    ) -> ReasonIdentity {
        let definition = match rule {
            // People who approved a number of records have approved it under any limit.
            Some(RuleKind::RequireApprovalOver(rule)) => encode(&rule.threshold.count),
            Some(RuleKind::AutoApproveUnder(rule)) => encode(&rule.threshold.count),
            other => encode(&other),
        };
        let rule = Digest::of_parts(&[&self.scope_digest(scope).0, key.as_bytes(), &definition]);
        ReasonIdentity { rule, cause }
    }
}

/// The identity of a reason of the gate's own rule `key`.
pub(crate) fn built_in(key: &str, cause: Cause) -> ReasonIdentity {
    ReasonIdentity { rule: Digest::of_parts(&[b"built in", key.as_bytes()]), cause }
}
