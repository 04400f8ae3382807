//! The content and the place of a write, and the digests by which two writes are compared.
//!
//! Invariant: these digests are stored, so the digest of a write without a place never changes.

use alloc::vec::Vec;

use types::codec::encode;
use types::{AgentId, Digest, Proposal};

use crate::forms::intents::content::Content;

/// What an agent asks to write, and where.
#[derive(Debug, Clone, Copy)]
pub struct Write<'w> {
    /// Who asks. Writes of different agents are never the same.
    pub agent: AgentId,
    /// It has the resource, and the digest of the payload as it was sent.
    pub proposal: &'w Proposal,
    /// See [`policy::Facts::by_value`].
    pub by_value: Option<Digest>,
    /// See [`crate::forms::intents::SubmitIdentity::place`].
    pub place: Option<Digest>,
}

/// What two writes must have in common besides their agent, resource, payload and place.
#[derive(Debug, Clone, Copy)]
pub enum Comparison {
    /// Everything but the time limit. One may then stand in for the other.
    Request,
    /// The same except for the metadata, which may have a run number. Approving both would write
    /// twice. Without a payload, the metadata says what is asked, and so counts.
    Review,
    /// The action, the trigger and the verified user. One may be a retry of the other.
    Twin,
    /// Nothing, so that a new key or label does not get past a rejection. Without a payload, the
    /// action, the trigger and the metadata say what is asked, and so count.
    Rejection,
}

/// What writes have in common that are equal under one [`Comparison`].
#[derive(Debug, Clone, Copy)]
pub struct Sameness {
    /// With the payload as it was sent.
    pub as_sent: Digest,
    /// With its numbers in their canonical spelling, if they were read.
    pub by_value: Digest,
}

impl<'w> Write<'w> {
    /// The write of an intent that is stored, or about to be.
    #[must_use]
    pub fn from_content(agent: AgentId, content: &'w Content) -> Self {
        let Content { proposal, by_value, place, .. } = content;
        Self { agent, proposal, by_value: *by_value, place: *place }
    }

    /// Its digests under a comparison.
    #[must_use]
    pub fn sameness(&self, comparison: Comparison) -> Sameness {
        let as_sent = self.digest(comparison, self.proposal.payload_digest);
        let by_value = self.by_value.map_or(as_sent, |plain| self.digest(comparison, Some(plain)));
        Sameness { as_sent, by_value }
    }

    /// The digest under which it is stored.
    pub(crate) fn stored_digest(&self, comparison: Comparison) -> Digest {
        self.digest(comparison, self.by_value.or(self.proposal.payload_digest))
    }

    /// All digests under which an equal write may be stored, that of the newest feature level
    /// first. Earlier levels kept the spelling of numbers, and knew no places.
    pub(crate) fn known_digests(&self, comparison: Comparison) -> Vec<Digest> {
        let unplaced = self.place.map(|_| Self { place: None, ..*self });
        let forms = [*self].into_iter().chain(unplaced).map(|write| write.sameness(comparison));
        let mut digests: Vec<_> = forms.flat_map(|form| [form.by_value, form.as_sent]).collect();
        digests.dedup();
        digests
    }

    fn digest(&self, comparison: Comparison, payload: Option<Digest>) -> Digest {
        let Self { agent, proposal, .. } = *self;
        let Proposal { destination, action, trigger, metadata, .. } = proposal;
        let has_payload = proposal.payload_digest.is_some();
        let timeless =
            || Proposal { expires_in_ms: 0, payload_digest: payload, ..proposal.clone() };
        let content = match comparison {
            Comparison::Request => {
                // The metadata has the place.
                return Digest::of_parts(&[b"join", &agent.0.to_be_bytes(), &encode(&timeless())]);
            }
            Comparison::Review if has_payload => {
                encode(&(agent, Proposal { metadata: None, ..timeless() }))
            }
            Comparison::Review => encode(&(agent, timeless())),
            Comparison::Twin => {
                let mut call = encode(&(agent, destination, action, trigger, payload));
                call.extend(proposal.verified_user().into_iter().flat_map(|user| encode(&user)));
                call
            }
            Comparison::Rejection => {
                let described = (!has_payload).then_some((action, trigger, metadata));
                encode(&(agent, destination, payload, described))
            }
        };
        match self.place {
            None => Digest::of(&content),
            Some(place) => Digest::of_parts(&[b"place", &place.0, &content]),
        }
    }
}

impl Sameness {
    /// Whether the two writes are equal.
    #[must_use]
    pub fn matches(&self, other: &Self) -> bool {
        self.as_sent == other.as_sent || self.by_value == other.by_value
    }
}
