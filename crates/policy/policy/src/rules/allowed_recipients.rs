//! `allowed_recipients: [ann@example.com, example.com, "*.example.com"]`: the only addresses that a
//! mail may go to.
//!
//! Invariant: an intent passes only if it has recipients, all are known, and each is allowed. One
//! that is not allowed blocks; recipients that are not known hold.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AllowedRecipients {
    /// In lower case: `ann@example.com`, `example.com`, or `*.example.com` for its subdomains.
    #[n(0)]
    pub entries: Vec<String>,
}

impl AllowedRecipients {
    /// The rule's key in a document.
    pub const KEY: &'static str = "allowed_recipients";
}
