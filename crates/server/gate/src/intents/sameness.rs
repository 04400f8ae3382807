//! The parts of a write's identity that need JSON, which the ledger does not read.
//!
//! [`ledger::decide::sameness`] compares writes by them.

use std::borrow::Cow;

use ledger::forms::intents::{Content, SubmitIdentity};
use ledger::forms::sameness::{Comparison, Sameness, Write};
use payloads::Payload;
use payloads::http::{lasting_digest, lasting_metadata};
use payloads::json::{canonical, digest_with_plain_numbers, text_with_plain_numbers};
use serde_json::Value;
use types::{AgentId, Digest, PayloadKind, Proposal};

/// The members of the metadata in which the proxies say where a write goes.
const PLACE_MEMBERS: [&str; 5] =
    ["/http/origin", "/http/method", "/http/path", "/http/query", "/mcp_roots"];

/// What intents have in common of which people should approve only one. An agent that retries
/// while they decide submits several. `payload` is the intent's bytes, if they were read.
#[must_use]
pub fn review_sameness(agent: AgentId, content: &Content, payload: Option<&[u8]>) -> Sameness {
    let mut proposal = Cow::Borrowed(&content.proposal);
    if proposal.payload_digest.is_none()
        && let Some(metadata) = &proposal.metadata
        && let Some(plain) = text_with_plain_numbers(metadata.as_bytes())
    {
        proposal.to_mut().metadata = Some(String::from_utf8_lossy(&plain).into_owned());
    }
    let by_value = by_value(&proposal, payload);
    Write { agent, proposal: &proposal, by_value, place: content.place }
        .sameness(Comparison::Review)
}

/// The value of [`policy::Facts::by_value`] for the bytes of a payload.
pub(crate) fn by_value(proposal: &Proposal, payload: Option<&[u8]>) -> Option<Digest> {
    payload.filter(|bytes| is_json(proposal, bytes)).and_then(digest_with_plain_numbers)
}

/// Adds what the payload and the metadata of a submit say to the identity from its headers.
pub(crate) fn identity(
    stated: SubmitIdentity,
    payload: &Payload,
    metadata: Option<&Value>,
) -> SubmitIdentity {
    let lasting_payload = match (payload, metadata) {
        (Payload::Json(payload), Some(metadata)) => lasting_digest(payload, metadata),
        _ => None,
    };
    let (place, lasting_metadata) = (metadata.and_then(place), metadata.and_then(lasting_metadata));
    SubmitIdentity { place, lasting_payload, lasting_metadata, ..stated }
}

/// The value of [`SubmitIdentity::place`] for the metadata of a submit.
fn place(metadata: &Value) -> Option<Digest> {
    let members = PLACE_MEMBERS.map(|member| metadata.pointer(member));
    let texts = || members.map(|member| member.map(canonical).unwrap_or_default());
    let texts = members.iter().any(Option::is_some).then(texts)?;
    Some(Digest::of_parts(&texts.each_ref().map(String::as_bytes)))
}

/// Older clients send JSON as a text.
fn is_json(proposal: &Proposal, payload: &[u8]) -> bool {
    proposal.payload_kind == PayloadKind::Json
        || matches!(payload.trim_ascii_start(), [b'{' | b'[', ..])
}
