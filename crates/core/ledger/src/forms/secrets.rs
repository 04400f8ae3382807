//! The commands, rows and events about secrets.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{Digest, LogIndex, LogTime, NodeId};

/// See [`crate::forms::Command::ChangeTokens`]. The reply is always `Done`: the sender reads the
/// row to learn whether the change was made.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ChangeTokens {
    /// Identifies the grant without revealing its refresh token.
    #[n(0)]
    pub grant: Digest,
    /// The name of the secret in the sender's configuration.
    #[n(1)]
    pub secret: String,
    /// Nothing changes unless the row has this version (0: no tokens yet).
    #[n(2)]
    pub if_version: u64,
    /// What to do.
    #[n(3)]
    pub change: TokenChange,
}

/// A step in the renewal of a grant's tokens.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum TokenChange {
    /// Gives this node the lease, unless another node has it.
    #[n(0)]
    Lease(#[n(0)] NodeId),
    /// Ends the lease that began at this index, and keeps the tokens.
    #[n(1)]
    Release(#[n(0)] LogIndex),
    /// Replaces the tokens with these encrypted ones, and ends the lease. It needs no lease, so a
    /// node that was cut off can still deliver the only copy of a token.
    #[n(2)]
    Store(#[cbor(n(0), with = "minicbor::bytes")] Vec<u8>),
}

/// The tokens of one grant.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct TokenRow {
    /// The name of the secret that used it last.
    #[n(0)]
    pub secret: String,
    /// How often tokens were stored.
    #[n(1)]
    pub version: u64,
    /// The encrypted tokens; empty in version 0.
    #[cbor(n(2), with = "minicbor::bytes")]
    pub sealed: Vec<u8>,
    /// The node that is renewing them.
    #[n(3)]
    pub lease: Option<TokenLease>,
    /// The log index of the last change.
    #[n(4)]
    pub changed: LogIndex,
}

/// The right to send a grant's refresh token.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct TokenLease {
    /// Who has it.
    #[n(0)]
    pub node: NodeId,
    /// The log index at which it began.
    #[n(1)]
    pub since: LogIndex,
    /// From this time on another node can take it.
    #[n(2)]
    pub until: LogTime,
}

/// See [`crate::forms::Command::ReportSecrets`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ReportSecrets {
    /// The executor's own epoch; refused once another one began.
    #[n(0)]
    pub epoch: LogIndex,
    /// The name of the destination.
    #[n(1)]
    pub destination: String,
    /// Whether the executor has all of its secrets.
    #[n(2)]
    pub are_available: bool,
}

/// Events about secrets. None has a leaf.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SecretEvent {
    /// The row of a grant was written.
    TokensChanged(Digest, TokenRow),
    /// The row of a replaced grant was deleted to make room.
    TokensDropped(Digest),
    /// The executor could not get a secret of this destination.
    Unavailable(String),
    /// The executor has all secrets of this destination again.
    Available(String),
}
