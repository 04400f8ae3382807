//! `require_approval_if_changes_over: {percent: N, fields: […]}`: a person decides where a number
//! would change by more than N percent of what it is.
//!
//! A number that becomes something else counts, and so does one whose present value is unknown; one
//! that is set where there was none does not. Shapes are those of `require_approval_if_clears`.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RequireApprovalIfChangesOver {
    /// The most by which a number may change.
    #[n(0)]
    pub percent: u64,
    /// Names of the fields that count; absent means all.
    #[n(1)]
    pub fields: Option<Vec<String>>,
}

impl RequireApprovalIfChangesOver {
    /// The rule's key in a document.
    pub const KEY: &'static str = "require_approval_if_changes_over";
}
