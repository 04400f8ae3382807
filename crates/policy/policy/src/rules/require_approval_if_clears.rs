//! `require_approval_if_clears: {over: N, fields: […]}`: a person decides where more than N values
//! would be cleared; without `over` one is enough.
//!
//! A value is cleared if a record makes it null or blank and the record's own `before`, if it has
//! one, does not say that it was empty. `payloads::reading::fields` finds the fields of records.
//! The count is the agent's claim (`claimed`) until the target's rows were read (`observed`).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::result::RuleResult;
use minicbor::{Decode, Encode};
use types::Outcome;

use crate::facts::Objection;

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RequireApprovalIfClears {
    /// The most that may be cleared.
    #[n(0)]
    pub over: u64,
    /// Names of the fields that count; absent means all.
    #[n(1)]
    pub fields: Option<Vec<String>>,
    /// Names of the fields that may be cleared.
    #[n(2)]
    pub except: Option<Vec<String>>,
}

impl RequireApprovalIfClears {
    /// The rule's key in a document.
    pub const KEY: &'static str = "require_approval_if_clears";

    pub(super) fn judge(&self, found: &Objection) -> Option<RuleResult> {
        if found.total <= self.over {
            return None;
        }
        let mut saying = RuleResult::found(Outcome::Hold, found);
        let (total, over, known) = (found.total, self.over, &found.message);
        saying.message = format!("{total} values would be cleared ({known}), more than {over}");
        Some(saying)
    }
}
