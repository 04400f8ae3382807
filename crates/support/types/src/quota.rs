//! Quotas: how much an agent, all agents of an owner, or all of a namespace may send.

use alloc::string::String;
use core::fmt;

use minicbor::{Decode, Encode};

use crate::ids::AgentId;

/// The limits of one subject; `None` is no limit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
pub struct Quota {
    /// Requests at one node; each line of a batch is one.
    #[n(0)]
    pub requests_per_second: Option<u64>,
    /// Bytes of bodies at one node.
    #[n(1)]
    pub bytes_per_second: Option<u64>,
    /// Recorded submits in a day of UTC, in the whole cluster.
    #[n(2)]
    pub intents_per_day: Option<u64>,
    /// Bytes of payloads and metadata that they store.
    #[n(3)]
    pub stored_bytes_per_day: Option<u64>,
}

impl Quota {
    /// The names of its limits in documents, requests and answers.
    pub const NAMES: [&str; 4] =
        ["requests_per_second", "bytes_per_second", "intents_per_day", "stored_bytes_per_day"];

    /// From limits in the order of [`Quota::NAMES`].
    #[must_use]
    pub fn of(limits: [Option<u64>; 4]) -> Self {
        let [requests_per_second, bytes_per_second, intents_per_day, stored_bytes_per_day] = limits;
        Self { requests_per_second, bytes_per_second, intents_per_day, stored_bytes_per_day }
    }

    /// Its limits in the order of [`Quota::NAMES`].
    #[must_use]
    pub fn limits(self) -> [Option<u64>; 4] {
        let Self { requests_per_second, bytes_per_second, intents_per_day, stored_bytes_per_day } =
            self;
        [requests_per_second, bytes_per_second, intents_per_day, stored_bytes_per_day]
    }

    /// Whether it limits nothing.
    #[must_use]
    pub fn is_empty(self) -> bool {
        self == Self::default()
    }

    /// Whether it has a limit per day.
    #[must_use]
    pub fn is_daily(self) -> bool {
        self.intents_per_day.is_some() || self.stored_bytes_per_day.is_some()
    }

    /// Its own limits, and those of `other` where it has none.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        let (own, other) = (self.limits(), other.limits());
        Self::of(core::array::from_fn(|at| own[at].or(other[at])))
    }

    /// The lower of each two limits.
    #[must_use]
    pub fn tightest(self, other: Self) -> Self {
        let (own, other) = (self.limits(), other.limits());
        Self::of(core::array::from_fn(|at| own[at].into_iter().chain(other[at]).min()))
    }
}

/// Whom a quota limits.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub enum QuotaSubject {
    /// All agents of the namespace together.
    #[n(0)]
    Namespace,
    /// All agents of this owner together.
    #[n(1)]
    Owner(#[n(0)] String),
    /// One agent.
    #[n(2)]
    Agent(#[n(0)] AgentId),
}

impl QuotaSubject {
    /// Its kind in answers.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Namespace => "namespace",
            Self::Owner(_) => "owner",
            Self::Agent(_) => "agent",
        }
    }
}

impl fmt::Display for QuotaSubject {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Namespace => write!(out, "the namespace"),
            Self::Owner(owner) => write!(out, "owner {owner:?}"),
            Self::Agent(id) => write!(out, "agent {id}"),
        }
    }
}
