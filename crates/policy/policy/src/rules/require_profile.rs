//! `require_profile: crm.import.v1`: only intents of this typed profile are accepted.
//!
//! A request without it is refused before it is judged; an intent that already exists when the rule
//! comes into force is blocked.

use alloc::string::String;

use minicbor::{Decode, Encode};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RequireProfile {
    /// The profile's id.
    #[n(0)]
    pub profile: String,
}

impl RequireProfile {
    /// The rule's key in a document.
    pub const KEY: &'static str = "require_profile";
}
