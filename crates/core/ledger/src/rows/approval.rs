//! The parts of an intent's head that say how people decide it.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::ApprovalRule;
use types::{AgentId, Digest, LogTime};

use crate::identities::Vote;
use crate::intents::involved::{Exclusion, Involved};
use crate::intents::origin::Rejection;

/// The approval of one intent.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ApprovalState {
    /// How many approvals are needed, and of whom.
    #[n(0)]
    pub rule: ApprovalRule,
    /// The distinct people who approved the present digest.
    #[n(1)]
    pub votes: Vec<Vote>,
    /// The digest that they approve.
    #[n(2)]
    pub digest: Digest,
    /// How many digests there have been since it was held; above 1 a vote must name one.
    #[n(3)]
    pub digests: u32,
    /// Who has changed the intent or its rule; from feature level 11 on.
    #[n(4)]
    pub involved: Option<Involved>,
}

impl ApprovalState {
    /// The people whose approval does not count because of what they changed.
    pub fn excluded(&self) -> impl Iterator<Item = (AgentId, Exclusion)> {
        self.involved.iter().flat_map(|involved| {
            let revisers = involved.revisers.iter().filter(|_| self.rule.excludes_revisers);
            let lowerers = involved.lowered_by.iter().map(|id| (*id, Exclusion::Lowered));
            revisers.map(|id| (*id, Exclusion::Revised)).chain(lowerers)
        })
    }
}

/// How an intent was decided.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Decided {
    /// When.
    #[n(0)]
    pub at: LogTime,
    /// By whom; `None` for policy and time.
    #[n(1)]
    pub by: Option<AgentId>,
    /// The name at that time, or `system`.
    #[n(2)]
    pub name: String,
    /// Their reason.
    #[n(3)]
    pub reason: Option<String>,
    /// More about a rejection; from feature level 11 on.
    #[n(4)]
    pub rejection: Option<Rejection>,
}

/// How long held intents waited until people allowed them, from the submit to the last approval.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub struct ApprovalWaits {
    /// How many; an intent that was held again and allowed again counts again.
    #[n(0)]
    pub count: u64,
    /// In milliseconds of log time.
    #[n(1)]
    pub sum_ms: u64,
}

impl ApprovalWaits {
    /// In whole milliseconds; `None` before the first.
    #[must_use]
    pub fn average_ms(self) -> Option<u64> {
        self.sum_ms.checked_div(self.count)
    }
}
