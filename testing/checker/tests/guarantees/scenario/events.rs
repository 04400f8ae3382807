//! What the gate did in response to a step, as far as its users can see it.

use super::*;

#[derive(Debug)]
pub(crate) enum Event {
    Submitted {
        name: Name,
        request: Request,
        mode: SubmitMode,
        answer: Answer,
    },
    /// A superseded start has tried to submit or to claim.
    SupersededStartTried {
        is_refused: bool,
    },
    /// The claim that has just started this intent had a key that the bank honours.
    StartedWithKey(Name),
    RepeatTried {
        name: Name,
        has_same_key: bool,
        is_granted: bool,
    },
    UndoStarted {
        name: Name,
        request: Request,
        selected: Vec<View>,
        /// The gate promises to consider its rule as a whole when it names approvers.
        has_whole_rule: bool,
    },
    StepSubmitted {
        undo: Name,
        request: Request,
        view: View,
    },
    /// This undo has not submitted its step, because the look-up failed.
    StepPostponed(View),
    /// `is_partial` says whether its plan shows anything that it leaves out.
    UndoFinished {
        undo: Name,
        is_partial: bool,
    },
    /// An attempt to approve one intent, or several together.
    Voted {
        vote: Vote,
        channel: Channel,
        is_accepted: bool,
        views: Vec<View>,
    },
    Revised {
        by: Reviewer,
        fields: Fields,
        view: View,
    },
    /// An attempt to end an intent before it runs.
    Ended(Name, Ending),
    /// `row` is `None` if the bank could not be read.
    Previewed {
        row: Option<Fields>,
        /// The fault is one that passes, and that the gate promises to retry.
        is_retried: bool,
        /// The gate promises to end the intent if a rule blocks it now.
        may_block: bool,
        view: View,
    },
    /// An attempt to retry the look-up. If another step came in between, the gate may ignore it.
    Retried {
        was_interrupted: bool,
        view: View,
    },
    /// The leader has swept over these held intents.
    Swept(Vec<Swept>),
    /// An attempt to claim an intent, with the values to write if it was granted.
    Claimed {
        order: Option<Fields>,
        view: View,
    },
    /// The executor has begun with an intent, but cannot claim it before the bank is readable.
    Stalled(Name),
    /// The claim that has just started this intent had a repeat window, with this key.
    StartedOnce(Name, Option<u8>),
    Reported(Name, Attempt),
    /// The report of this payout had the states that a rollback needs.
    StatesKept(Name),
    /// The new rollback with this name restores what those intents wrote.
    Restores(Name, Vec<Name>),
    RollbackRefused(Name),
    Redacted(Name),
    StandingCreated {
        standing: Name,
        sample: Name,
        limits: Limits,
    },
    StandingApproved(Name, Reviewer),
    StandingRevoked(Name),
    PeopleChanged(PeopleChange),
    KeyRotated,
    BankChanged(Bank),
    PolicyChanged(Policy),
    FreezeChanged(Option<FreezeScope>),
    ExecutorReplaced,
    Waited(Seconds),
    Upgraded,
    BackedUp,
    /// The cluster is lost. What remains is the last backup, or else the data of a node.
    ClusterLost,
    /// A new cluster has begun with that copy, which was `age` old.
    Restored {
        age: Seconds,
        views: Vec<View>,
        /// The intents whose approval digest is the same as in the copy.
        same_digests: Vec<Name>,
    },
    TookOver,
    PrecautionEnded,
}

#[derive(Debug)]
pub(crate) enum Answer {
    Created(View),
    Joined(Name),
    DuplicateOf(Name),
    Refused,
}

/// A held intent after a sweep.
#[derive(Debug)]
pub(crate) struct Swept {
    pub(crate) view: View,
    /// The gate promises to keep its approvers up to date, since only people were missing.
    pub(crate) is_followed: bool,
    /// Who has still approved it, if the audit log says that only its approvers were replaced.
    pub(crate) kept_votes: Option<Vec<Reviewer>>,
}

/// What the review page shows of an intent after a step.
#[derive(Debug, Clone)]
pub(crate) struct View {
    pub(crate) name: Name,
    pub(crate) phase: Phase,
    pub(crate) awaits_preview: bool,
    /// Whether the step began a new round of approvals.
    pub(crate) asks_again: bool,
    /// The gate and the key of each rule that objects. Built-in rules have no gate.
    pub(crate) reasons: Vec<(Option<usize>, String)>,
    pub(crate) lookup: Option<Lookup>,
    /// Whether the bank got a look-up during the step.
    pub(crate) has_read: bool,
    /// Whether that look-up met a passing fault, at a feature level that waits for its end.
    pub(crate) has_met_passing_fault: bool,
    /// Whether the feature level retries a passing fault without `retry_for`, and refuses votes
    /// during retries.
    pub(crate) retries_by_default: bool,
    /// Whether the gate says that it is approved, and waits for its look-up.
    pub(crate) waits_for_lookup: bool,
    pub(crate) standing: Option<Name>,
    /// The write that it rolls back.
    pub(crate) original: Option<Name>,
    /// The approvers from data that the audit log names, and how many of each must approve.
    pub(crate) named: Vec<(Nominees, usize)>,
    /// Whether the audit log has its last vote as a confirmation.
    pub(crate) is_confirmed: bool,
}

impl View {
    /// Whether the gate gives a reason of its own, such as a revision or a failed preview.
    pub(crate) fn has_built_in_reason(&self) -> bool {
        self.reasons.iter().any(|(gate, _)| gate.is_none())
    }

    pub(crate) fn has_reason(&self, key: &str) -> bool {
        self.reasons.iter().any(|(_, rule)| rule == key)
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Phase {
    Held,
    Allowed,
    Claimed,
    InDoubt,
    Succeeded,
    Failed,
    Blocked,
    Rejected,
    Cancelled,
    Expired,
}

impl Phase {
    pub(crate) fn is_waiting(self) -> bool {
        matches!(self, Self::Held | Self::Allowed)
    }

    pub(crate) fn is_running(self) -> bool {
        matches!(self, Self::Claimed | Self::InDoubt)
    }

    pub(crate) fn is_open(self) -> bool {
        self.is_waiting() || self.is_running()
    }
}
