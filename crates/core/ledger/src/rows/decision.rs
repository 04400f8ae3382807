//! The decision of policy, as it is stored with an intent.

use alloc::boxed::Box;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{Digest, LogTime, Outcome, Reason};

use crate::rules::grounds::Grounds;

/// The decision of policy.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Decision {
    /// The most severe outcome.
    #[n(0)]
    pub outcome: Outcome,
    /// Rule by rule, most severe first.
    #[n(1)]
    pub reasons: Vec<Reason>,
    /// The version in force; 0 if there was none.
    #[n(2)]
    pub policy_version: u64,
    /// Digest of that version's bytes.
    #[n(3)]
    pub policy_digest: Option<Digest>,
    /// Digest of the rules that matched.
    #[n(4)]
    pub rules_digest: Digest,
    /// When.
    #[n(5)]
    pub at: LogTime,
    /// Digest of the destination document that served the resource; `None` if there was none.
    #[n(6)]
    pub destination: Option<Digest>,
    /// Digest of the target's rows that were in view.
    #[n(7)]
    pub rows: Option<Digest>,
    /// When the rate limits that blocked it end; from feature level 6 on.
    #[n(8)]
    pub rate_limit_ends_at: Option<LogTime>,
    /// What it rests on besides the payload; from feature level 8 on.
    #[n(9)]
    pub grounds: Option<Box<Grounds>>,
}

/// Why an intent is held again that awaited approval in the data from which a cluster was restored.
pub(crate) const HELD_BEFORE_RESTORE: &str = "held_before_restore";

impl Decision {
    /// The warning that a restore has added.
    pub(crate) fn restore_warning(&self) -> Option<&Reason> {
        self.reasons.iter().find(|reason| reason.rule == HELD_BEFORE_RESTORE)
    }

    /// The digest of the look-ups that it was made with, if there were any.
    #[must_use]
    pub fn lookups(&self) -> Option<Digest> {
        self.grounds.as_ref()?.lookups
    }

    /// The reason that names the first blocking rule that could not be evaluated.
    #[must_use]
    pub fn unchecked(&self) -> Option<&Reason> {
        self.reasons.iter().find(|reason| reason.rule == policy::judge::BLOCK_UNCHECKED)
    }

    /// See [`policy::Evidence::is_volatile`].
    #[must_use]
    pub fn is_volatile(&self) -> bool {
        self.grounds.as_ref().is_some_and(|grounds| grounds.is_volatile)
    }

    /// Whether a vote reads the look-ups again, since a blocking rule may be evaluated then.
    #[must_use]
    pub fn retries_lookups(&self) -> bool {
        self.unchecked().is_some() && self.lookups().is_some()
    }
}
