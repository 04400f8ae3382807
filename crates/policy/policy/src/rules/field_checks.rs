//! `field_checks: [{path, required, min, max, max_length, pattern, message}]`: fields must be
//! there and within bounds. A payload that is not JSON holds instead of passing.
//!
//! Bounds are inclusive; a pattern need only match somewhere. In a named policy bounds apply to
//! numbers and patterns to strings only, as existing clients know it; in a gate a number written as
//! a string is a number, and what can be neither measured nor matched is blocked.
//! Bounds and patterns apply to each item of a list; `max_length` counts its items.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct FieldChecks {
    /// In the document's order; the first that fails is reported.
    #[n(0)]
    pub checks: Vec<FieldCheck>,
}

/// One field and its bounds.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct FieldCheck {
    /// Path into the payload: names with dots, `*` or `[*]` for every item, `[0]` for one.
    #[n(0)]
    pub path: String,
    /// Absent, null and "" fail.
    #[n(1)]
    pub required: bool,
    /// Smallest number, as a decimal.
    #[n(2)]
    pub min: Option<String>,
    /// Largest number, as a decimal.
    #[n(3)]
    pub max: Option<String>,
    /// Most characters of a string or items of a list.
    #[n(4)]
    pub max_length: Option<u64>,
    /// A regular expression, unanchored.
    #[n(5)]
    pub pattern: Option<String>,
    /// The reason when the check fails, in place of the built-in one.
    #[n(6)]
    pub message: Option<String>,
}

impl FieldChecks {
    /// The rule's key in a document.
    pub const KEY: &'static str = "field_checks";

    /// Whether a check has a message of its own.
    pub(super) fn has_messages(&self) -> bool {
        self.checks.iter().any(|check| check.message.is_some())
    }
}
