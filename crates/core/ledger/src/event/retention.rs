//! Events of redactions, pruning and legal holds.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::string::String;

use types::{AgentId, IntentId, LegalHoldId, LogTime, Salt};

use crate::archive::forms::ArchiveEvent;
use crate::rows::retention::{Ends, LegalHold};

/// Events about the stored data of intents that have ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RetentionEvent {
    /// The payload of an intent is erased, with all texts about it.
    Redacted {
        /// Which.
        intent: IntentId,
        /// Who asked for it, and why; `None` for policy.
        by: Option<Box<Justification>>,
    },
    /// Remaining or later texts of a redacted intent are erased. No leaf.
    WordsErased {
        /// Of which intent.
        intent: IntentId,
        /// From which leaf on.
        from: u64,
    },
    /// A pruning pass over a namespace. No leaf.
    Looked {
        /// The number of the pass.
        look: u64,
        /// What ended before this leaf is done.
        next_leaf: u64,
        /// What is to be scanned again first.
        again: Option<Ends>,
        /// Where intents ended that legal holds have kept in this pass.
        kept: BTreeMap<LegalHoldId, Ends>,
        /// When the next pass is due.
        next_look: LogTime,
    },
    /// Nothing that it covers is erased from now on.
    HoldPlaced {
        /// What is kept, by whom, and why.
        hold: Box<LegalHold>,
        /// Of the commitment to the reason.
        salt: Salt,
    },
    /// What it has kept may be erased.
    HoldLifted {
        /// The hold as it was.
        hold: Box<LegalHold>,
        /// Who asked for it, and why.
        by: Box<Justification>,
    },
    /// Rows have moved to the archive or back, or its catalog has changed. No leaf.
    Archive(Box<ArchiveEvent>),
}

/// A person's request, with the reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Justification {
    /// Whose.
    pub agent: AgentId,
    /// Under which name.
    pub name: String,
    /// In their words.
    pub reason: String,
    /// Of the commitment to the reason.
    pub salt: Salt,
}
