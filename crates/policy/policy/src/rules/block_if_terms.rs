//! `block_if_terms: [refund guaranteed, …]`: words that must not occur in a payload.
//!
//! Payload and term are folded alike (`payloads::text::fold`): case, accents, look-alike digits,
//! punctuation and letters set apart make no difference. A term also hits inside a longer word.
//! Text is judged whole, JSON string by string after decoding, HTML also as people read it; keys
//! are not judged. The name of a file reference is judged, its content is not seen: in a gate that
//! holds.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct BlockIfTerms {
    /// As written.
    #[n(0)]
    pub terms: Vec<String>,
}

impl BlockIfTerms {
    /// The rule's key in a document.
    pub const KEY: &'static str = "block_if_terms";
}
