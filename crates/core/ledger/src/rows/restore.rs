//! What a cluster knows of its restore, and the idempotency keys that outlast one.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;

use minicbor::{Decode, Encode};
use types::{Digest, LogTime, NamespaceId};

use crate::command::restore::RestoreOptions;

/// The restore that created a cluster.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RestoreRow {
    /// The id of the cluster that was restored.
    #[n(0)]
    pub source_id: String,
    /// How it was requested.
    #[n(1)]
    pub options: RestoreOptions,
    /// What it has lost, if that is known.
    #[n(2)]
    pub lost: Option<LostPeriod>,
}

/// The key under which an intent is sent to its target. A revision keeps it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct TargetKey {
    /// Digest of the namespace, the agent, the resource, the caller's key and the content.
    #[n(0)]
    pub digest: Digest,
    /// If the intent has skipped the precaution for keys: since when the target may have this one.
    #[n(1)]
    pub in_use_since: Option<LogTime>,
}

/// What a restored cluster knows of the period whose writes it lacks.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LostPeriod {
    /// No lost write is older than this.
    #[n(0)]
    pub began_at: LogTime,
    /// The version of each namespace's destinations at that time.
    #[n(1)]
    pub destinations: BTreeMap<NamespaceId, u64>,
}

impl TargetKey {
    /// The value of the `Idempotency-Key` header.
    #[must_use]
    pub fn header(&self) -> String {
        format!("key_{}", types::hex(&self.digest.0[..16]))
    }
}
