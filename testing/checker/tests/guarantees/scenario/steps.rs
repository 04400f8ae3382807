//! What agents, people, workers, the executor and the bank can do.

use super::{BankChange, Edit, Fields, Request, Resource, Seconds};

/// Names an intent or a standing approval. The step that creates one chooses its name, so names
/// stay the same while a history shrinks. A step that uses an unknown name does nothing.
pub(crate) type Name = usize;

/// The reviewer who starts undos, and the number that stands for her as the agent of a request.
pub(crate) const STARTER: Reviewer = Reviewer::Cat;
pub(crate) const STARTER_AS_AGENT: usize = 2;

/// The run that can be superseded. Its calls of the mode [`SubmitMode::Once`] name their start.
pub(crate) const JOB: u8 = 1;

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Step {
    Submit(Name, Request, SubmitMode),
    SubmitBatch(Vec<(Name, Request)>),
    /// A new start of this agent's job supersedes the earlier ones.
    Supersede(usize),
    /// The first start of a job submits this request, after it was superseded.
    SubmitSuperseded(Request),
    /// It claims this payout.
    ClaimSuperseded(Name),
    /// The agent asks for another order of a payout in doubt, within a window of the first.
    RepeatLost {
        intent: Name,
        has_same_key: bool,
    },
    RollBack {
        original: Name,
        rollback: Name,
    },
    /// Starts an undo of agent 0's writes to the first mandate.
    StartUndo(Name),
    /// Starts an undo of one successful payout.
    UndoCall {
        undo: Name,
        call: Name,
    },
    /// The leader tries to submit the next step of an undo, or to finish it.
    AdvanceUndo {
        undo: Name,
        step: Name,
    },
    Approve(Name, Vote, Channel),
    ApproveMany(Vec<Name>, Vote),
    Revise(Name, Reviewer, Fields),
    End(Name, Ending),
    /// The executor reads the mandate. Unless that is due anyway, a reviewer asks for it first.
    Preview(Name),
    /// The leader retries the look-up. The other step happens between the reading and its report.
    Retry(Name, Option<Box<Step>>),
    /// The leader sweeps over the open intents.
    Sweep,
    /// The agent claims a payout, or the executor claims any other intent.
    Claim(Name),
    /// A worker asks for work while this is the only allowed payout, or rollback of a payout.
    Pull(Name),
    /// Whoever claimed the intent attempts the write, and reports the result.
    Report(Name, Attempt),
    Resolve {
        intent: Name,
        succeeded: bool,
    },
    Redact(Name),
    CreateStanding {
        standing: Name,
        sample: Name,
        by: Reviewer,
        limits: Limits,
    },
    ApproveStanding(Name, Reviewer),
    RevokeStanding(Name),
    ChangePeople(PeopleChange),
    /// Gives this agent a new API key, and ends its old one.
    RotateKey(usize),
    ChangeBank {
        account: usize,
        change: BankChange,
    },
    EditPolicy {
        gate: usize,
        edit: Edit,
    },
    Freeze(FreezeScope),
    Unfreeze,
    ReplaceExecutor,
    Wait(Seconds),
    Operate(Operation),
}

/// What an operator does with the whole cluster.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Operation {
    /// Raises the feature level to the newest one.
    Upgrade,
    BackUp,
    /// Loses the cluster, and restores the last backup. Without one, a node has survived.
    Restore,
    /// Ends the freeze of the restore, which starts the executor.
    TakeOver,
    EndPrecaution,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum SubmitMode {
    Plain,
    Join,
    Claim,
    /// It joins, and is refused if an equal submit with the same key, or also without one, has run.
    Once(Option<u8>),
}

impl SubmitMode {
    pub(crate) fn joins(self) -> bool {
        matches!(self, Self::Join | Self::Once(_))
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Reviewer {
    Ann,
    Bob,
    Cat,
    /// A second account of Ann.
    AnnAgain,
    /// The person who owns agent 0.
    Owner,
}

impl Reviewer {
    pub(crate) const ALL: [Self; 5] =
        [Self::Ann, Self::Bob, Self::Cat, Self::AnnAgain, Self::Owner];
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Group {
    Finance,
    Security,
}

impl Group {
    pub(crate) fn first_members(self) -> Vec<Reviewer> {
        match self {
            Self::Finance => vec![Reviewer::Ann, Reviewer::Bob, Reviewer::Owner],
            Self::Security => vec![Reviewer::Bob, Reviewer::Cat, Reviewer::AnnAgain],
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Vote {
    pub(crate) by: Reviewer,
    pub(crate) on_behalf_of: Option<Reviewer>,
    pub(crate) digest: NamedDigest,
}

impl From<Reviewer> for Vote {
    fn from(by: Reviewer) -> Self {
        Self { by, on_behalf_of: None, digest: NamedDigest::Current }
    }
}

/// Which version of the intent the reviewer says they saw.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum NamedDigest {
    Current,
    Outdated,
    Absent,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Channel {
    Key,
    Link,
    Slack,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Ending {
    Reject(Reviewer),
    CancelReview(Reviewer),
    Withdraw { agent: usize },
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Attempt {
    Succeeded,
    FailedWithoutEffect,
    FailedHalfway,
    Unknown,
    NotStarted,
    /// The executor has stopped between two requests for a mandate, and knows what it has written.
    Paused,
    /// The executor found that the mandate differs from its preview.
    Drifted,
}

/// The limits of a standing approval.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Limits {
    pub(crate) intents: usize,
    pub(crate) amount: Option<u32>,
    pub(crate) total: Option<u32>,
    pub(crate) records: Option<usize>,
    /// Whether it approves the rest of its sample's run.
    pub(crate) is_for_run: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum PeopleChange {
    Suspend(Reviewer),
    Demote(Reviewer),
    /// Undoes both a suspension and a demotion.
    Reinstate(Reviewer),
    SetMembers(Group, Vec<Reviewer>),
    Delegate {
        from: Reviewer,
        to: Reviewer,
    },
    /// An admin's account of the person `by` arranges a delegation that starts after a delay.
    Arrange {
        by: Reviewer,
        from: Reviewer,
        to: Reviewer,
        delay: Seconds,
    },
    RevokeDelegations,
    SetAgent {
        agent: usize,
        is_suspended: bool,
    },
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum FreezeScope {
    Everything,
    Agent(usize),
    Resource(Resource),
}
