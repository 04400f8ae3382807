//! `block_if_pii: true`, or a list of detectors: card numbers, IBANs and API keys must not occur in
//! a payload.
//!
//! Strings, numbers and the keys of objects are searched, as they were sent and as they decode.
//! What cannot be read holds.
//! Invariant: a finding never repeats what was found, in its message, its excerpts or its paths.

use alloc::vec::Vec;

use minicbor::{Decode, Encode};

/// The rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct BlockIfPii {
    /// Always spelled out, so that a later detector does not change a stored rule.
    #[n(0)]
    pub detectors: Vec<Detector>,
}

/// A kind of data that is looked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Detector {
    /// The number of a payment card.
    #[n(0)]
    CardNumber,
    /// An international bank account number.
    #[n(1)]
    Iban,
    /// An API key.
    #[n(2)]
    ApiKey,
}

impl BlockIfPii {
    /// The rule's key in a document.
    pub const KEY: &'static str = "block_if_pii";
}
