//! The commands, events and rows of freezes.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{
    AgentId, ExecutionId, FreezeId, FreezeScope, IntentId, LogIndex, LogTime, NamespaceId, Salt,
};

use crate::forms::intents::votes::{Identities, Vote};

/// See [`crate::forms::Command::Freeze`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Freeze {
    /// What it covers.
    #[n(0)]
    pub scope: FreezeScope,
    /// The person's reason.
    #[n(1)]
    pub reason: String,
    /// When it ends by itself.
    #[n(2)]
    pub until: Option<LogTime>,
    /// For the commitment to the reason in the audit tree.
    #[n(3)]
    pub salt: Salt,
}

/// See [`crate::forms::Command::Unfreeze`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Unfreeze {
    /// Which.
    #[n(0)]
    pub freeze: FreezeId,
    /// The person's reason.
    #[n(1)]
    pub reason: Option<String>,
    /// For the commitment to the reason in the audit tree.
    #[n(2)]
    pub salt: Salt,
    /// Which principals are the same person; from feature level 2 on.
    #[n(3)]
    pub who: Option<Identities>,
}

/// See [`crate::forms::Command::SettleFreezes`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SettleFreezes {
    /// The executor's own epoch; refused once another one began.
    #[n(0)]
    pub epoch: LogIndex,
    /// Each freeze with the calls that are in flight.
    #[n(1)]
    pub settled: Vec<Settled>,
    /// Claims that it will not carry out: no call was made.
    #[cbor(n(2), skip_if = "Vec::is_empty")]
    pub taken_back: Vec<ExecutionId>,
}

/// A freeze that the executor has settled.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Settled {
    /// The namespace whose rows hold it.
    #[n(0)]
    pub home: NamespaceId,
    /// Which.
    #[n(1)]
    pub freeze: FreezeId,
    /// Calls in flight.
    #[n(2)]
    pub running: Vec<Running>,
}

/// What happens to a freeze.
#[derive(Debug, Clone, PartialEq)]
pub enum FreezeEvent {
    /// From now on nothing that it covers is claimed.
    Frozen {
        /// The freeze.
        row: Box<FreezeRow>,
        /// Of the commitment to its reason.
        salt: Salt,
    },
    /// The executor starts nothing any more that it covers.
    FreezeSettled {
        /// The freeze, with the calls that were in flight.
        row: Box<FreezeRow>,
    },
    /// A person voted to end a freeze, and more votes are needed.
    UnfreezeVoted {
        /// The freeze, with the vote.
        row: Box<FreezeRow>,
        /// Who, and why.
        by: Box<FreezeEnd>,
    },
    /// A freeze ended.
    Unfrozen {
        /// The freeze as it was.
        row: Box<FreezeRow>,
        /// By whose last vote; `None` for time.
        by: Option<Box<FreezeEnd>>,
    },
}

/// A person's vote to end a freeze.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FreezeEnd {
    /// Whose.
    pub vote: Vote,
    /// Votes with this one.
    pub votes: u32,
    /// Votes needed.
    pub needed: u32,
    /// The person's reason.
    pub reason: Option<String>,
    /// Of the commitment to the reason.
    pub salt: Salt,
}

/// An active freeze, or one that has just ended.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct FreezeRow {
    /// Its id.
    #[n(0)]
    pub id: FreezeId,
    /// Where it was requested; its trail is there, also that of one that covers all namespaces.
    #[n(1)]
    pub namespace: NamespaceId,
    /// What it covers.
    #[n(2)]
    pub scope: FreezeScope,
    /// The reason, in the words of who requested it.
    #[n(3)]
    pub reason: String,
    /// Who requested it; `None` for the freeze of a restored or a replaced cluster.
    #[n(4)]
    pub by: Option<AgentId>,
    /// Under which name.
    #[n(5)]
    pub name: String,
    /// When it began.
    #[n(6)]
    pub since: LogTime,
    /// Log index at which it began: every later claim is refused.
    #[n(7)]
    pub index: LogIndex,
    /// When it ends by itself.
    #[n(8)]
    pub until: Option<LogTime>,
    /// How many votes end it, as policy said when it began.
    #[n(9)]
    pub persons: u32,
    /// The votes to end it.
    #[n(10)]
    pub votes: Vec<Vote>,
    /// When it was settled: from then on nothing that it covers starts.
    #[n(11)]
    pub settled_at: Option<LogTime>,
    /// Calls of the executor that were in flight when it was settled.
    #[n(12)]
    pub running: Vec<Running>,
    /// The version of the namespace's destinations when it began: what the freeze covers by that
    /// version stays covered, whatever later ones say.
    #[n(13)]
    pub destinations: Option<u64>,
}

/// A call that was in flight when a freeze began.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Running {
    /// Its order.
    #[n(0)]
    pub execution: ExecutionId,
    /// The intent that it carries out.
    #[n(1)]
    pub intent: IntentId,
}

impl FreezeRow {
    /// The namespace whose rows hold it: the cluster's if it covers all of them.
    #[must_use]
    pub fn home(&self) -> NamespaceId {
        match self.scope {
            FreezeScope::All => NamespaceId::CLUSTER,
            _ => self.namespace,
        }
    }

    /// It is in force.
    #[must_use]
    pub fn stands(&self, now: LogTime) -> bool {
        self.until.is_none_or(|until| now < until)
    }
}
