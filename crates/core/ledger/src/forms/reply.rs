//! Replies of the ledger, and hints for the node that applied the entry.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{
    AgentId, Destination, Digest, IntentId, KeyId, LogIndex, LogTime, NamespaceId, Phase, WebhookId,
};

use crate::forms::access::principals::AgentRow;
use crate::forms::execution::rows::OrderRow;
use crate::forms::freezes::FreezeRow;
use crate::forms::intents::content::Content;
use crate::forms::intents::head::Head;
use crate::forms::intents::links::LinkRow;
use crate::forms::intents::votes::Vote;
use crate::forms::people::rows::{DelegationRow, StandingRow};
use crate::forms::refusal::Refusal;
use crate::forms::retention::{LegalHold, Redacted};
use crate::forms::runs::RunRow;

/// Every reply. Numbers are never reused: replies are kept ten minutes and travel between nodes.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Reply {
    /// Done, nothing to add.
    #[n(0)]
    Done,
    /// An intent was accepted (`held`, `allowed` or `blocked`), now or by an earlier request. Its
    /// decision comes without its grounds.
    #[n(1)]
    Submitted(#[n(0)] Box<Head>, #[n(1)] Box<Content>),
    /// A duplicate: the same action was submitted before.
    #[n(2)]
    Duplicate(#[n(0)] Box<Duplicate>),
    /// A vote was counted; more are needed.
    #[n(3)]
    VoteRecorded {
        /// Which intent.
        #[n(0)]
        intent: IntentId,
        /// Votes so far.
        #[n(1)]
        votes: u32,
        /// Votes needed.
        #[n(2)]
        required: u32,
        /// Names of the voters.
        #[n(3)]
        voted_by: Vec<String>,
    },
    /// The intent may run.
    #[n(4)]
    Approved {
        /// Which intent.
        #[n(0)]
        intent: IntentId,
        /// When it was allowed.
        #[n(1)]
        at: LogTime,
        /// True if it already was.
        #[n(2)]
        already: bool,
        /// The votes that allowed it just now, so that a repeated reply is the same, whatever has
        /// happened to the intent since.
        #[n(3)]
        votes: Option<Vec<Vote>>,
    },
    /// The intent ended as `rejected` or `cancelled`.
    #[n(5)]
    Ended {
        /// Which intent.
        #[n(0)]
        intent: IntentId,
        /// `rejected` or `cancelled`.
        #[n(1)]
        phase: Phase,
        /// The reason as sent.
        #[n(2)]
        reason: Option<String>,
    },
    /// A principal as it is now.
    #[n(6)]
    Agent(#[n(0)] Box<AgentRow>),
    /// A key was added.
    #[n(7)]
    KeyAdded {
        /// Whose.
        #[n(0)]
        agent: AgentId,
        /// Which.
        #[n(1)]
        key: KeyId,
    },
    /// A namespace was created.
    #[n(8)]
    Namespace(#[n(0)] NamespaceId),
    /// Policies are in force.
    #[n(9)]
    Policies {
        /// Their version.
        #[n(0)]
        version: u64,
        /// Their digest.
        #[n(1)]
        digest: Digest,
        /// False if the same bytes already were in force.
        #[n(2)]
        changed: bool,
    },
    /// Due items were processed.
    #[n(10)]
    Ticked {
        /// More is due than one tick processes.
        #[n(0)]
        more: bool,
    },
    /// The request was refused: the ledger stayed as it was.
    #[n(11)]
    Refused(#[n(0)] Refusal),
    /// The node must make the facts for this version and retry, unseen by the caller.
    #[n(12)]
    FactsNeeded {
        /// The version in force; 0 for none.
        #[n(0)]
        version: u64,
    },
    /// Another request uses the id: the node retries with a new one, unseen by the caller.
    #[n(13)]
    IdTaken,
    /// An `Idempotency-Key` header was seen before: the first reply again.
    #[n(14)]
    Replayed(#[n(0)] Box<Reply>),
    /// A change of policy made the intent stricter while people were voting; votes are void.
    #[n(15)]
    PolicyChanged {
        /// Which intent.
        #[n(0)]
        intent: IntentId,
        /// What is to be approved now.
        #[n(1)]
        digest: Digest,
    },
    /// An execution order as it is now.
    #[n(16)]
    Order(#[n(0)] Box<OrderRow>),
    /// The executor may run an intent, as this document says.
    #[n(20)]
    Claimed(#[n(0)] Box<OrderRow>, #[n(1)] Box<Destination>),
    /// An executor's epoch began, or continues.
    #[n(21)]
    TookOver {
        /// Log index at which it began.
        #[n(0)]
        epoch: LogIndex,
        /// More claims are open than one command processes.
        #[n(1)]
        more: bool,
    },
    /// A webhook is registered.
    #[n(22)]
    Webhook(#[n(0)] WebhookId),
    /// A reviewer's approval link; the node unseals its token.
    #[n(28)]
    Link(#[n(0)] Box<LinkRow>),
    /// The node may sign a join token that expires then.
    #[n(29)]
    JoinToken {
        /// When it expires.
        #[n(0)]
        expires_at: LogTime,
    },
    /// A freeze as it is now.
    #[n(30)]
    Freeze(#[n(0)] Box<FreezeRow>),
    /// A vote to end a freeze was counted.
    #[n(31)]
    Unfreeze {
        /// The freeze, with every vote.
        #[n(0)]
        row: Box<FreezeRow>,
        /// Votes needed.
        #[n(1)]
        needed: u32,
        /// It has ended.
        #[n(2)]
        ended: bool,
    },
    /// The executor must read and store what the intent would change before it claims it.
    #[n(32)]
    RowsFirst,
    /// The payload of an intent is erased, now or by an earlier request.
    #[n(40)]
    Redacted(#[n(0)] Box<Redacted>),
    /// The active legal hold, or the one that was lifted.
    #[n(41)]
    LegalHold(#[n(0)] Box<LegalHold>),
    /// A submit joined an equal intent that is still open.
    #[n(42)]
    Joined(#[n(0)] Box<OpenIntent>),
    /// The payload of a held intent was revised, or was the same already.
    #[n(43)]
    Revised(#[n(0)] Box<OpenIntent>),
    /// Every intent of a decision on many, in its order.
    #[n(50)]
    DecidedMany(#[n(0)] Vec<Counted>),
    /// A standing approval as it is now.
    #[n(51)]
    Standing(#[n(0)] Box<StandingRow>),
    /// A delegation as it is now.
    #[n(52)]
    Delegation(#[n(0)] Box<DelegationRow>),
    /// A submit that refuses twins may have some, and created no intent.
    #[n(53)]
    Twins {
        /// The oldest of them.
        #[n(0)]
        twins: Vec<IntentId>,
        /// False if there may be others.
        #[n(1)]
        is_complete: bool,
    },
    /// A run as it is now.
    #[n(60)]
    Run(#[n(0)] Box<RunRow>),
}

/// An intent after a decision on many.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Counted {
    /// Which.
    #[n(0)]
    pub id: IntentId,
    /// Its phase now.
    #[n(1)]
    pub phase: Phase,
    /// Its approvals; none once it is rejected.
    #[n(2)]
    pub votes: u32,
    /// How many it needs; none once it is rejected.
    #[n(3)]
    pub required: u32,
}

/// An intent that has not ended, at the time of a reply.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct OpenIntent {
    /// Which.
    #[n(0)]
    pub id: IntentId,
    /// Its phase.
    #[n(1)]
    pub phase: Phase,
    /// Its revision.
    #[n(2)]
    pub revision: u32,
    /// What people approve.
    #[n(3)]
    pub approval_digest: Digest,
    /// How many of them.
    #[n(4)]
    pub required_approvals: u32,
    /// When it expires unless it has started.
    #[n(5)]
    pub expires_at: LogTime,
}

impl OpenIntent {
    pub(crate) fn of(head: &Head) -> Box<Self> {
        Box::new(Self {
            id: head.id,
            phase: head.phase,
            revision: head.revision,
            approval_digest: head.approval.digest,
            required_approvals: head.approval.rule.count.max(1),
            expires_at: head.expires_at,
        })
    }
}

/// Details of a duplicate.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Duplicate {
    /// The first intent.
    #[n(0)]
    pub first: IntentId,
    /// Its phase now.
    #[n(1)]
    pub phase: Phase,
    /// For people.
    #[n(2)]
    pub message: String,
    /// The gate whose window it is; `None` for an `idempotency_key`.
    #[n(3)]
    pub gate: Option<String>,
    /// The rule, `idempotency_key`.
    #[n(4)]
    pub rule: String,
    /// When the window ends; `None` while the first intent's phase holds it open.
    #[n(5)]
    pub window_ends_at: Option<LogTime>,
}

/// Hints for the node that applied the entry. The ledger is the truth; a lost hint loses nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    /// The phase of this intent has changed.
    PhaseChanged(IntentId),
    /// An intent of this agent has entered a phase.
    FeedGrew(AgentId),
    /// Keys, roles or status changed: caches of them are stale.
    PrincipalsChanged,
    /// Other policies or destinations are in force: caches of them are stale.
    SettingsChanged,
    /// The executor may have another step to take for this intent, or none any more.
    WorkChanged(NamespaceId, IntentId),
    /// A circuit breaker has opened or closed.
    BreakerSwitched,
    /// An intent is allowed, and the executor does not run it by itself.
    Offered(IntentId),
    /// A notification is to be sent.
    DeliveryDue,
    /// A freeze began, was settled, or ended.
    FreezesChanged,
}
