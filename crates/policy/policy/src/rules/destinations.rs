//! `destinations: [a, b]`: the only destinations a policy or gate lets pass. Exact names.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Destinations {
    /// The names.
    #[n(0)]
    pub allowed: Vec<String>,
}

impl Destinations {
    /// The rule's key in a document.
    pub const KEY: &'static str = "destinations";
}
