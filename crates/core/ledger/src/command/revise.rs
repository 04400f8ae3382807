//! The command that revises a payload. The rules of [`crate::Command`] hold.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use policy::Facts;
use types::limits::REVISIONS_MAX;
use types::{Digest, IntentId, PayloadKind, Proposal};

/// See [`crate::Command::Revise`].
#[derive(Debug, Clone, PartialEq, Encode, Decode)]
pub struct Revise {
    /// Which intent.
    #[n(0)]
    pub intent: IntentId,
    /// What the person saw.
    #[n(1)]
    pub digest: Option<Digest>,
    /// The revision whose proposal the facts were made with.
    #[n(2)]
    pub based_on: u32,
    /// What changes in the proposal.
    #[n(3)]
    pub change: PayloadChange,
    /// The new payload's bytes.
    #[cbor(n(4), with = "minicbor::bytes")]
    pub payload: Option<Vec<u8>>,
    /// Facts of the new payload, for the policy version that they name.
    #[n(5)]
    pub facts: Facts,
    /// The person's reason.
    #[n(6)]
    pub reason: Option<String>,
}

/// The fields of a [`Proposal`] that a revision replaces.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PayloadChange {
    /// See [`Proposal::payload_kind`].
    #[n(0)]
    pub kind: PayloadKind,
    /// See [`Proposal::payload_digest`].
    #[n(1)]
    pub digest: Option<Digest>,
    /// See [`Proposal::payload_type`].
    #[n(2)]
    pub payload_type: Option<String>,
    /// See [`Proposal::record_count_claim`].
    #[n(3)]
    pub record_count_claim: Option<u64>,
    /// The agent's estimate of the value was about the old payload, so it is dropped; from feature
    /// level 11 on.
    #[n(4)]
    pub drops_value: Option<bool>,
}

impl PayloadChange {
    /// The proposal after the change.
    #[must_use]
    pub fn applied_to(&self, proposal: &Proposal) -> Proposal {
        Proposal {
            payload_kind: self.kind,
            payload_digest: self.digest,
            payload_type: self.payload_type.clone(),
            record_count_claim: self.record_count_claim,
            value_usd_micros: proposal.value_usd_micros.filter(|_| self.drops_value != Some(true)),
            ..proposal.clone()
        }
    }
}

/// Why a revision is refused. It has no text of the payload, since replies are kept.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, thiserror::Error)]
pub enum RevisionFault {
    /// Policy blocks the new payload.
    #[n(0)]
    #[error("rule {0} blocks the new payload; `qgate policy simulate` shows where")]
    Blocked(#[n(0)] String),
    /// The new payload repeats another intent.
    #[n(1)]
    #[error("the new payload is a duplicate of {0}; remove what that intent covers, or reject it")]
    Duplicate(#[n(0)] IntentId),
    /// Its payload is made by the gate.
    #[n(2)]
    #[error("a rollback restores exactly what was there; approve or reject it")]
    Rollback,
    /// The limit of revisions is reached.
    #[n(3)]
    #[error("it was revised {REVISIONS_MAX} times, which is the limit; approve or reject it")]
    TooOften,
}
