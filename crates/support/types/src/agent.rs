//! Principals and their roles: who may submit, decide, read and operate.

use core::fmt;
use core::str::FromStr;

use minicbor::{Decode, Encode};

/// What a principal may do. One role each.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(index_only)]
pub enum Role {
    /// Submits intents, sees its own.
    #[n(0)]
    Agent,
    /// Claims and reports execution orders.
    #[n(1)]
    Worker,
    /// Sees and decides intents.
    #[n(2)]
    Reviewer,
    /// Reads everything, decides nothing.
    #[n(3)]
    Auditor,
    /// Operates the cluster.
    #[n(4)]
    Operator,
    /// Everything, including keys and policies.
    #[n(5)]
    Admin,
}

impl Role {
    /// Every role, in the order of the documentation.
    pub const ALL: [Self; 6] =
        [Self::Agent, Self::Worker, Self::Reviewer, Self::Auditor, Self::Operator, Self::Admin];

    /// The name used on the wire.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Agent => "agent",
            Self::Worker => "worker",
            Self::Reviewer => "reviewer",
            Self::Auditor => "auditor",
            Self::Operator => "operator",
            Self::Admin => "admin",
        }
    }

    /// May submit intents.
    #[must_use]
    pub fn may_submit(self) -> bool {
        matches!(self, Self::Agent | Self::Admin)
    }

    /// May approve, reject and cancel.
    #[must_use]
    pub fn may_decide(self) -> bool {
        matches!(self, Self::Reviewer | Self::Admin)
    }

    /// May read every intent and audit entry of its namespace.
    #[must_use]
    pub fn may_read_all(self) -> bool {
        matches!(self, Self::Reviewer | Self::Auditor | Self::Admin)
    }

    /// Sees intents whatever their gate's `visible_to` says.
    #[must_use]
    pub fn sees_restricted(self) -> bool {
        matches!(self, Self::Auditor | Self::Admin)
    }

    /// Sees the addresses from which submits came, and may search by them.
    #[must_use]
    pub fn sees_addresses(self) -> bool {
        matches!(self, Self::Auditor | Self::Admin)
    }

    /// May freeze and unfreeze the execution of allowed intents.
    #[must_use]
    pub fn may_freeze(self) -> bool {
        matches!(self, Self::Reviewer | Self::Operator | Self::Admin)
    }

    /// May claim allowed intents and carry them out.
    #[must_use]
    pub fn may_work(self) -> bool {
        matches!(self, Self::Worker | Self::Admin)
    }

    /// May change the cluster's members, voters and leader.
    #[must_use]
    pub fn may_operate(self) -> bool {
        matches!(self, Self::Operator | Self::Admin)
    }

    /// May change agents, keys, policies and namespaces.
    #[must_use]
    pub fn may_administer(self) -> bool {
        matches!(self, Self::Admin)
    }

    /// Whether it is a role of programs. Principals with any other role are treated as people.
    #[must_use]
    pub fn is_for_programs(self) -> bool {
        matches!(self, Self::Agent | Self::Worker)
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl FromStr for Role {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        Self::ALL.into_iter().find(|role| role.name() == text).ok_or(())
    }
}

/// Whether a principal may act at all.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum AgentStatus {
    /// May act.
    #[n(0)]
    Active,
    /// Suspended until it is resumed.
    #[n(1)]
    Suspended,
    /// Permanently revoked.
    #[n(2)]
    Revoked,
}

impl AgentStatus {
    /// The name used on the wire.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Active => "active",
            Self::Suspended => "suspended",
            Self::Revoked => "revoked",
        }
    }
}
