//! Commands about what is erased or kept, and why they are refused.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{IntentId, LegalHoldId, LogIndex, LogTime, Phase, Salt};

use crate::rows::retention::{LegalScope, Redaction};

/// See [`crate::Command::PlaceLegalHold`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PlaceLegalHold {
    /// What it covers.
    #[n(0)]
    pub scope: LegalScope,
    /// The person's reason.
    #[n(1)]
    pub reason: String,
    /// For the commitment to the reason in the audit tree.
    #[n(2)]
    pub salt: Salt,
}

/// See [`crate::Command::LiftLegalHold`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LiftLegalHold {
    /// Which.
    #[n(0)]
    pub hold: LegalHoldId,
    /// The person's reason.
    #[n(1)]
    pub reason: String,
    /// For the commitment to the reason in the audit tree.
    #[n(2)]
    pub salt: Salt,
}

/// See [`crate::Command::Redact`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Redact {
    /// Which intent.
    #[n(0)]
    pub intent: IntentId,
    /// The person's reason; it is kept.
    #[n(1)]
    pub reason: String,
    /// For the commitment to the reason in the audit tree.
    #[n(2)]
    pub salt: Salt,
}

/// An intent whose payload is erased.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Redacted {
    /// Which.
    #[n(0)]
    pub intent: IntentId,
    /// When, and by whom.
    #[n(1)]
    pub redaction: Redaction,
    /// Log index of the first entry that has any of it.
    #[n(2)]
    pub since: LogIndex,
    /// Intents that hold the same values and are not redacted: its rollbacks, and the intent that
    /// it was to roll back itself.
    #[n(3)]
    pub copies: Vec<IntentId>,
}

/// Why something cannot be erased, kept, or rolled back.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, thiserror::Error)]
pub enum RetentionRefusal {
    /// It has not ended, or its rollback has not.
    #[n(0)]
    #[error("{id} is {} and needs its payload; redact it once it has ended", phase.name())]
    NotOver {
        /// The intent that has not ended.
        #[n(0)]
        id: IntentId,
        /// Its phase.
        #[n(1)]
        phase: Phase,
    },
    /// Erased values cannot be restored.
    #[n(1)]
    #[error("{id} was redacted, so the previous values are lost")]
    Redacted {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// When.
        #[n(1)]
        at: LogTime,
    },
    /// It may be evidence.
    #[n(2)]
    #[error("{id} is under legal hold {hold}, so it cannot be erased; lift the hold first")]
    Held {
        /// Which.
        #[n(0)]
        id: IntentId,
        /// The legal hold.
        #[n(1)]
        hold: LegalHoldId,
    },
    /// The limit of legal holds is reached.
    #[n(3)]
    #[error(
        "{} legal holds are active, which is the limit; lift one, or cover more with a new one",
        types::limits::LEGAL_HOLDS_MAX
    )]
    HoldsFull,
    /// It never existed here, or was lifted.
    #[n(4)]
    #[error("no active legal hold {id}; `qgate legal-hold list` shows the active ones")]
    UnknownHold {
        /// Which.
        #[n(0)]
        id: LegalHoldId,
    },
    /// A legal hold that names an intent, and other conditions that exclude it.
    #[n(5)]
    #[error("the other conditions exclude {id}, so nothing would be kept; name the intent alone")]
    CoversNothing {
        /// Which intent.
        #[n(0)]
        id: IntentId,
    },
}
