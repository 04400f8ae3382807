//! The command that applies policies, and the rows of their versions.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::PolicySet;
use types::{AgentId, Digest, LogTime};

/// See [`crate::forms::Command::ApplyPolicies`].
#[derive(Debug, Clone, PartialEq, Encode, Decode)]
pub struct ApplyPolicies {
    /// Refused unless this version is in force (0: none yet).
    #[n(0)]
    pub if_version: Option<u64>,
    /// The documents as written.
    #[n(1)]
    pub sources: Vec<SourceFile>,
    /// The documents compiled; apply never parses text.
    #[n(2)]
    pub compiled: PolicySet,
    /// Where the set came from, such as a directory's label; readers see it in the history.
    #[n(3)]
    pub origin: Option<String>,
}

/// The policy version in force.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PolicyHead {
    /// From 1.
    #[n(0)]
    pub version: u64,
    /// Digest of its bytes.
    #[n(1)]
    pub digest: Digest,
    /// When it was applied.
    #[n(2)]
    pub applied_at: LogTime,
    /// By whom.
    #[n(3)]
    pub by: AgentId,
    /// Where it came from.
    #[n(4)]
    pub origin: Option<String>,
}

/// The documents of one version as written.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PolicySourceRow {
    /// Who applied it, and when.
    #[n(0)]
    pub head: PolicyHead,
    /// The documents.
    #[n(1)]
    pub files: Vec<SourceFile>,
}

/// One policy document as written.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SourceFile {
    /// File name, such as `gates.yaml`.
    #[n(0)]
    pub name: String,
    /// Its bytes.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub bytes: Vec<u8>,
}
