//! The commands, events and rows of redactions, pruning and legal holds.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{AgentId, IntentId, LegalHoldId, LogIndex, LogTime, Phase, Salt, glob};

use crate::forms::archive::catalog::ArchiveEvent;
use crate::forms::intents::head::Head;

/// One day of log time, in milliseconds.
pub const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// See [`crate::forms::Command::PlaceLegalHold`].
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

/// See [`crate::forms::Command::LiftLegalHold`].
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

/// See [`crate::forms::Command::Redact`].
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

/// When the payload of an intent was erased, with all texts about it, and by whom.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Redaction {
    /// When.
    #[n(0)]
    pub at: LogTime,
    /// By whom; `None` for policy, which keeps payloads for a time.
    #[n(1)]
    pub by: Option<AgentId>,
    /// Log index of the entry that did it.
    #[n(2)]
    pub index: LogIndex,
}

/// The progress of pruning in a namespace.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct PruningRow {
    /// The pass that is scheduled; any other one was replaced.
    #[n(0)]
    pub(crate) look: u64,
    /// What ended before this leaf is done.
    #[n(1)]
    pub(crate) next_leaf: u64,
    /// What a lifted legal hold had kept, all before that leaf.
    #[n(2)]
    pub(crate) again: Option<Ends>,
}

/// A range of leaves that ended intents.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Ends {
    /// The first.
    #[n(0)]
    pub from: u64,
    /// The leaf after the last.
    #[n(1)]
    pub to: u64,
}

impl Ends {
    /// The smallest range that includes both.
    pub(crate) fn with(self, other: Option<Self>) -> Self {
        let Some(other) = other else { return self };
        Self { from: self.from.min(other.from), to: self.to.max(other.to) }
    }
}

/// An active legal hold.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LegalHold {
    /// Its id.
    #[n(0)]
    pub id: LegalHoldId,
    /// What it covers.
    #[n(1)]
    pub scope: LegalScope,
    /// The reason, in the words of who placed it.
    #[n(2)]
    pub reason: String,
    /// Who placed it.
    #[n(3)]
    pub by: AgentId,
    /// Under which name.
    #[n(4)]
    pub name: String,
    /// When.
    #[n(5)]
    pub at: LogTime,
    /// Log index of the entry that did it.
    #[n(6)]
    pub index: LogIndex,
    /// Where intents ended that it has kept from pruning so far. Of several holds that cover one
    /// the oldest keeps it.
    #[n(7)]
    pub kept: Option<Ends>,
}

/// The scope of a legal hold: intents that match every given condition.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct LegalScope {
    /// This one.
    #[n(0)]
    pub intent: Option<IntentId>,
    /// Of this agent.
    #[n(1)]
    pub agent: Option<AgentId>,
    /// For this resource, or for those that a glob matches.
    #[n(2)]
    pub resource: Option<String>,
    /// Submitted then or later.
    #[n(3)]
    pub since: Option<LogTime>,
    /// Submitted before that.
    #[n(4)]
    pub until: Option<LogTime>,
}

impl LegalScope {
    /// Whether it covers an intent for a resource.
    pub(crate) fn covers(&self, head: &Head, resource: &str) -> bool {
        self.intent.is_none_or(|intent| intent == head.id)
            && self.agent.is_none_or(|agent| agent == head.agent)
            && self.resource.as_ref().is_none_or(|pattern| glob::matches(pattern, resource))
            && self.since.is_none_or(|since| since <= head.submitted_at)
            && self.until.is_none_or(|until| head.submitted_at < until)
    }
}
