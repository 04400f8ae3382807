//! Durable rows of redactions, pruning and legal holds. The rules for fields are those of
//! [`crate::rows`].

use alloc::string::String;

use minicbor::{Decode, Encode};
use types::{AgentId, IntentId, LegalHoldId, LogIndex, LogTime, glob};

use crate::rows::Head;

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
