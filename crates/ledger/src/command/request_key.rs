//! The keys under which the answer to a request is stored for its repeats.

use minicbor::{Decode, Encode};
use types::Digest;

/// An `Idempotency-Key` header: per credential and route; same body means same canonical JSON.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct RequestKey {
    /// Digest over credential, route and the header's value.
    #[n(0)]
    pub digest: Digest,
    /// Digest of the canonical body.
    #[n(1)]
    pub body: Digest,
    /// A second key for the same answer, from feature level 16 on.
    #[n(2)]
    pub call: Option<CallKey>,
}

/// A `Gate-Call-Key` header, which all API keys of an agent share.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct CallKey {
    /// Digest of the agent and the header's value.
    #[n(0)]
    pub digest: Digest,
    /// Digest of what must be equal in a repeat.
    #[n(1)]
    pub body: Digest,
}

impl RequestKey {
    /// The digest and the body of each key. The first one that has an answer decides.
    pub(crate) fn bindings(self) -> impl Iterator<Item = (Digest, Digest)> {
        let call = self.call.map(|call| (call.digest, call.body));
        core::iter::once((self.digest, self.body)).chain(call)
    }
}
