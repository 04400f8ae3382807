//! `require_approvals`: how many distinct people must approve a held intent, as a number or by
//! group: `{all_of: [{group: security, count: 2, escalate: {after: 4h, to: leads}}]}`.
//!
//! Everything that matched counts ([`crate::ApprovalRule::add`]). It never holds by itself, and no
//! form of it approves anything when time runs out. Two flags go with it: `reviser_may_approve` and
//! `require_digest`. Of several that matched, the strictest counts.

use alloc::vec::Vec;

use minicbor::{Decode, Encode};

use crate::approvals::GroupNeed;

/// The key that says whether a person who revised an intent may approve it.
pub const REVISER_MAY_APPROVE: &str = "reviser_may_approve";
/// The key that says whether every approval must name the digest.
pub const REQUIRE_DIGEST: &str = "require_digest";

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RequireApprovals {
    /// Distinct approvers, 1 to [`types::limits::APPROVALS_MAX`].
    #[n(0)]
    pub count: u32,
    /// From which groups, sorted by name; from feature level 7 on.
    #[cbor(n(1), skip_if = "Vec::is_empty")]
    pub all_of: Vec<GroupNeed>,
}

impl RequireApprovals {
    /// The rule's key in a document.
    pub const KEY: &'static str = "require_approvals";
}
