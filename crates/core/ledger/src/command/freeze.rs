//! Commands of freezes. The rules for numbers are those of [`crate::command`].

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{ExecutionId, FreezeId, FreezeScope, LogIndex, LogTime, NamespaceId, Salt};

use crate::identities::Identities;
use crate::rows::freeze::Running;

/// See [`crate::Command::Freeze`].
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

/// See [`crate::Command::Unfreeze`].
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

/// See [`crate::Command::SettleFreezes`].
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
