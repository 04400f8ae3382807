//! What rules on trial say about an intent, and what is stored of that.

use alloc::boxed::Box;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{Digest, IntentId, LogTime, LookupAnswer, Outcome, Reason};

use crate::forms::rules::grounds::Grounds;

/// What rules on trial say about an intent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TrialVerdict {
    /// The most severe result.
    pub outcome: Outcome,
    /// The results that would stop the intent, most severe first.
    pub reasons: Vec<Reason>,
    /// How many people would have to approve it if it were held.
    pub approvals: u32,
    /// What it adds to the counters if it goes ahead.
    pub share: Share,
    /// The scopes whose rate limits count it.
    pub counted_in: Vec<Digest>,
}

/// An intent's share in the budgets, order rules and dedup windows of rules on trial.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Share {
    /// What it asks of budgets, and the marks that it leaves for order rules.
    #[n(0)]
    pub grounds: Option<Box<Grounds>>,
    /// The dedup windows that it holds, with their lengths in milliseconds.
    #[n(1)]
    pub windows: Vec<(Digest, u64)>,
    /// When it was booked; `None` before that, and once it is given back.
    #[n(2)]
    pub booked_at: Option<LogTime>,
    /// Whether the intent is a rollback.
    #[n(3)]
    pub is_rollback: bool,
}

/// What the gates in shadow mode said about an intent. Redaction deletes it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ShadowVerdict {
    /// The most severe result.
    #[n(0)]
    pub outcome: Outcome,
    /// The results that would have stopped the intent, most severe first.
    #[n(1)]
    pub reasons: Vec<Reason>,
    /// The look-ups that these gates used.
    #[n(2)]
    pub answers: Vec<LookupAnswer>,
}

/// See [`crate::forms::rules::RulesEvent::ShadowJudged`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ShadowJudged {
    pub(crate) intent: IntentId,
    pub(crate) verdict: TrialVerdict,
    /// The look-ups; `None` if no gate matched, and the intent only leaves marks for order rules.
    pub(crate) answers: Option<Vec<LookupAnswer>>,
}

impl Share {
    /// Whether no counter depends on what becomes of the intent.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.grounds.is_none() && self.windows.is_empty()
    }
}
