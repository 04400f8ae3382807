//! `expires_after: 3d`: how long what policy holds waits for people.
//!
//! It takes the place of the time that the agent asked for, also where that is longer or shorter.
//! The shortest time among everything that matched counts. It never holds by itself.

use minicbor::{Decode, Encode};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ExpiresAfter {
    /// From the submit on, at most [`types::limits::EXPIRES_IN_MS_MAX`].
    #[n(0)]
    pub after_ms: u64,
}

impl ExpiresAfter {
    /// The rule's key in a document.
    pub const KEY: &'static str = "expires_after";
}
