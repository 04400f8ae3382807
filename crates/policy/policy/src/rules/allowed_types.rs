//! `allowed_types: [csv, json]`: the only payload types that pass.
//!
//! The type is the extension of a file name, known to the gate or not, or that of a `data:` URI;
//! plain text and JSON have none and pass. An entry may also be a media type, such as `text/csv`.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AllowedTypes {
    /// Lower case, without a leading dot.
    #[n(0)]
    pub allowed: Vec<String>,
}

impl AllowedTypes {
    /// The rule's key in a document.
    pub const KEY: &'static str = "allowed_types";
}
