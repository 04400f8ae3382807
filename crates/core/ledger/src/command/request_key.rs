//! The keys under which the answer to a request is stored for its repeats.

use minicbor::{Decode, Encode};
use types::Digest;

/// An `Idempotency-Key` header: per credential and route; same body means same canonical JSON. A
/// submit also has the keys of its [`crate::SubmitIdentity`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct RequestKey {
    /// Digest over credential, route and the header's value.
    #[n(0)]
    pub digest: Digest,
    /// Digest of the canonical body.
    #[n(1)]
    pub body: Digest,
    /// A `Gate-Call-Key` header, which all API keys of an agent share. It needs feature level 16.
    #[n(2)]
    pub call: Option<BoundKey>,
}

/// One key of a request, and the body that it is bound to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct BoundKey {
    /// Digest of the key and its scope.
    #[n(0)]
    pub digest: Digest,
    /// Digest of what must be equal in a repeat.
    #[n(1)]
    pub body: Digest,
}
