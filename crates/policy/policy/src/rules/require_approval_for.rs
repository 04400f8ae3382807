//! `require_approval_for: org_wide`: a person decides what `metadata.scope` calls `org_wide`.

use minicbor::{Decode, Encode};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RequireApprovalFor {}

impl RequireApprovalFor {
    /// The rule's key in a document.
    pub const KEY: &'static str = "require_approval_for";
}
