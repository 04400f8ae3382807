//! The stored forms of disclosures: the reads that the audit log records.

use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::limits::DISCLOSURES_PER_PRINCIPAL_MAX;
use types::{AgentId, IntentId, KeyId, LogTime};

/// Who was given what.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Disclosure {
    /// The reader.
    #[n(0)]
    pub to: AgentId,
    /// Their API key or session.
    #[n(1)]
    pub key: KeyId,
    /// What they read.
    #[n(2)]
    pub what: Disclosed,
}

/// What a reader was given.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Disclosed {
    /// The content of a restricted intent.
    #[n(0)]
    Intent(#[n(0)] IntentId),
    /// A receipt with the intent's payload.
    #[n(1)]
    Receipt(#[n(0)] IntentId),
    /// A page of an export of the audit log.
    #[n(2)]
    Export,
}

/// The disclosures to one principal in the current window.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RecentDisclosures {
    /// When the window ends.
    #[n(0)]
    pub(crate) until: LogTime,
    #[n(1)]
    pub(crate) seen: Vec<Disclosed>,
}

impl Disclosed {
    /// The kind of its audit entry.
    #[must_use]
    pub fn kind(self) -> &'static str {
        match self {
            Self::Intent(_) => "intent_opened",
            Self::Receipt(_) => "receipt_disclosed",
            Self::Export => "audit_exported",
        }
    }

    /// The intent that it is about.
    #[must_use]
    pub fn intent(self) -> Option<IntentId> {
        match self {
            Self::Intent(id) | Self::Receipt(id) => Some(id),
            Self::Export => None,
        }
    }
}

pub(crate) fn is_full(recent: &RecentDisclosures, like: Disclosed) -> bool {
    let of_kind = recent.seen.iter().filter(|one| one.kind() == like.kind());
    of_kind.count() >= DISCLOSURES_PER_PRINCIPAL_MAX
}
