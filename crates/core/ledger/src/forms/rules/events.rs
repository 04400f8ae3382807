//! The events of look-ups and accounts, and the stored evidence of an intent.

use alloc::boxed::Box;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{Digest, IntentId, LogTime, LookupAnswer};

use crate::forms::retries::RetryEvent;
use crate::forms::rules::grounds::Grounds;
use crate::forms::trial::ShadowJudged;

/// See [`crate::forms::Event::Rules`].
#[derive(Debug, Clone, PartialEq)]
pub enum RulesEvent {
    /// An intent was judged with look-ups, or was submitted with a context.
    EvidenceRecorded {
        /// Which.
        intent: IntentId,
        /// The look-ups; empty if there is only a context.
        answers: Vec<LookupAnswer>,
    },
    /// An intent is about to be allowed under a newer policy than the one that held it, and is
    /// booked by that one's rules. No leaf.
    GroundsReplaced {
        /// Which.
        intent: IntentId,
        /// What it asks of the newer rules.
        grounds: Option<Box<Grounds>>,
    },
    /// An intent that is being claimed gives back its bookings, and is booked by the budgets in
    /// force. No leaf.
    Rebooked {
        /// Which.
        intent: IntentId,
        /// What it asks of them.
        grounds: Box<Grounds>,
    },
    /// An intent takes the turn of its ordering key before its look-ups are read again, so that no
    /// other write with that key comes between the reading and its own. No leaf.
    TurnTaken(IntentId),
    /// A change for an intent whose look-ups are retried.
    Retry(RetryEvent),
    /// Gates in shadow mode have judged an intent that was just submitted.
    ShadowJudged(ShadowJudged),
    /// Bookings of an account may have expired. No leaf.
    AccountDue(Digest),
    /// The last use of a distinct value may have expired. No leaf.
    ValueDue(Digest),
}

/// Commits to what an intent was judged with, besides its payload.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LeafEvidence {
    /// How many look-ups were read.
    #[n(0)]
    pub reads: u32,
    /// Commitment to the [digest](crate::forms::rules::answers_digest) of their requests and
    /// answers.
    #[n(1)]
    pub lookups: Option<Digest>,
    /// Commitment to the agent's context as canonical JSON.
    #[n(2)]
    pub context: Option<Digest>,
}

/// One reading of an intent's look-ups.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LookupsRow {
    /// When it was recorded.
    #[n(0)]
    pub at: LogTime,
    /// The [digest](crate::forms::rules::answers_digest) of the answers.
    #[n(1)]
    pub digest: Digest,
    /// The sequence of the audit leaf that commits to them.
    #[n(2)]
    pub leaf: u64,
    /// The requests with their answers.
    #[n(3)]
    pub answers: Vec<LookupAnswer>,
}
