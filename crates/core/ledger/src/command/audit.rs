//! Commands about the signed head of the audit tree.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{Digest, LogIndex, Sink};

/// See [`crate::Command::EndorseKey`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct EndorseKey {
    /// Its Ed25519 public key.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub public: [u8; 32],
}

/// See [`crate::Command::KeepCheckpoint`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct KeepCheckpoint {
    /// Leaves that it covers.
    #[n(0)]
    pub size: u64,
    /// The root over them, as the signer has it.
    #[n(1)]
    pub root: Digest,
    /// Ed25519 over the checkpoint's text.
    #[cbor(n(2), with = "minicbor::bytes")]
    pub signature: [u8; 64],
}

/// See [`crate::Command::ApplySinks`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ApplySinks {
    /// Refused unless this version is in force (0: none yet).
    #[n(0)]
    pub if_version: Option<u64>,
    /// The whole set.
    #[n(1)]
    pub sinks: Vec<Sink>,
}

/// See [`crate::Command::ReportSink`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ReportSink {
    /// Its name.
    #[n(0)]
    pub sink: String,
    /// Which of that name: see [`crate::SinkRow::since`].
    #[n(1)]
    pub since: LogIndex,
    /// The first leaf that it has not received.
    #[n(2)]
    pub next: u64,
    /// Why the last delivery failed; `None` if it succeeded.
    #[n(3)]
    pub fault: Option<String>,
}
