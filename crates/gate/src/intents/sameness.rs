//! When two intents are equal: an agent that retries while people decide submits several, and
//! approving each of them would write the same several times.

use payloads::json::{digest_with_plain_numbers, text_with_plain_numbers};
use types::codec::encode;
use types::{AgentId, Digest, PayloadKind, Proposal};

/// What equal intents have in common. They are of one agent, and differ at most in their expiry, in
/// the spelling of numbers and, if they have a payload, in metadata such as a run number. Intents
/// with different idempotency keys are different.
#[derive(Debug, Clone, Copy)]
pub struct Sameness {
    /// With the payload as it was sent.
    pub as_sent: Digest,
    /// With its numbers in their canonical spelling, if it was read.
    pub by_value: Digest,
}

impl Sameness {
    /// That of a stored proposal; `payload` is its bytes, if they were read.
    #[must_use]
    pub fn of(agent: AgentId, proposal: &Proposal, payload: Option<&[u8]>) -> Self {
        let plain = |text: &String| {
            let plain = text_with_plain_numbers(text.as_bytes());
            plain.and_then(|bytes| String::from_utf8(bytes).ok()).unwrap_or_else(|| text.clone())
        };
        let metadata = proposal.metadata.as_ref().filter(|_| proposal.payload_digest.is_none());
        let mut alike =
            Proposal { expires_in_ms: 0, metadata: metadata.map(plain), ..proposal.clone() };
        let as_sent = Digest::of(&encode(&(agent, &alike)));
        let by_value = by_value(proposal, payload).map_or(as_sent, |plain| {
            alike.payload_digest = Some(plain);
            Digest::of(&encode(&(agent, &alike)))
        });
        Self { as_sent, by_value }
    }

    /// Whether the two intents are equal.
    #[must_use]
    pub fn matches(&self, other: &Self) -> bool {
        self.as_sent == other.as_sent || self.by_value == other.by_value
    }
}

/// The value of [`policy::Facts::by_value`] for the bytes of a payload.
pub(crate) fn by_value(proposal: &Proposal, payload: Option<&[u8]>) -> Option<Digest> {
    payload.filter(|bytes| is_json(proposal, bytes)).and_then(digest_with_plain_numbers)
}

/// Older clients send JSON as a text.
fn is_json(proposal: &Proposal, payload: &[u8]) -> bool {
    proposal.payload_kind == PayloadKind::Json
        || matches!(payload.trim_ascii_start(), [b'{' | b'[', ..])
}
