//! The rows with what an intent asks for: its content and its payload.
//!
//! Invariant: `NewContent` has the same encoding as the `ContentRow` that it stands for.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::bytes::ByteSlice;
use minicbor::encode::{Error, Write};
use minicbor::{Decode, Decoder, Encode, Encoder};
use types::codec::CodecError;
use types::{Digest, IntentId, LogTime, Proposal, Risk, Salt, TraceContext};

use crate::forms::cluster::restore::TargetKey;
use crate::forms::intents::address::CallerAddress;
use crate::forms::intents::head::Decision;
use crate::forms::intents::labels::Labels;
use crate::forms::retention::Redaction;

/// The proposal and its judgement, one row per revision. Only a change of policy rewrites the
/// judgement, and then [`crate::forms::table::Table::FirstAnswers`] keeps the first.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Content {
    /// The proposal.
    #[n(0)]
    pub proposal: Proposal,
    /// For the commitments in the audit tree.
    #[n(1)]
    pub salt: Salt,
    /// The decision of policy.
    #[n(2)]
    pub decision: Decision,
    /// The risk score for existing clients.
    #[n(3)]
    pub risk: Risk,
    /// Records counted in the payload, or claimed where it cannot be read.
    #[n(4)]
    pub record_count: Option<u64>,
    /// The environment that the agent said it was in.
    #[n(5)]
    pub environment: Option<String>,
    /// Payload and texts are erased.
    #[n(6)]
    pub redacted: Option<Redaction>,
    /// What the agent says about the call, as canonical JSON. It is no part of the proposal, so it
    /// does not make the call another one.
    #[n(7)]
    pub context: Option<String>,
    /// See [`policy::Facts::counted`]. Kept for held intents, from feature level 9 on.
    #[n(8)]
    pub counted: Option<String>,
    /// See [`policy::Facts::by_value`]. Kept for held intents, from feature level 11 on.
    #[n(9)]
    pub by_value: Option<Digest>,
    /// The span of the submit, which later spans continue; from feature level 14 on.
    #[n(10)]
    pub trace: Option<TraceContext>,
    /// What it was indexed by when it was submitted, if anything; from feature level 16 on.
    #[n(11)]
    pub labels: Option<Box<Labels>>,
    /// See [`crate::forms::intents::SubmitIdentity::place`]; from feature level 17 on.
    #[n(12)]
    pub place: Option<Digest>,
    /// See [`policy::Facts::resembles`].
    #[cbor(n(13), skip_if = "Vec::is_empty")]
    pub resembles: Vec<String>,
    /// Present if its destination derives keys; from feature level 17 on.
    #[n(14)]
    pub target_key: Option<TargetKey>,
    /// Where its submit came from; from feature level 18 on.
    #[n(15)]
    pub address: Option<CallerAddress>,
}

impl Content {
    /// The conversation or job that the agent has named.
    #[must_use]
    pub fn run(&self) -> Option<&str> {
        self.labels.as_ref()?.run.as_deref()
    }
}

/// A stored content, together with small related values: one row is cheaper than three.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ContentRow {
    /// What was asked, and how policy judged it.
    #[n(0)]
    pub content: Content,
    /// Payload bytes as sent, if they are few.
    #[cbor(n(1), with = "minicbor::bytes")]
    pub payload: Option<Vec<u8>>,
    /// Windows that it opened, with their lengths in milliseconds, if they are few; the head says
    /// whether it holds them still.
    #[n(2)]
    pub windows: Vec<(Digest, u64)>,
    /// The earlier revision whose row of a large payload this one shares: the target's rows have
    /// changed, but not the payload.
    #[n(3)]
    pub payload_of: Option<u32>,
}

impl ContentRow {
    /// The resource in an encoded row, without decoding the rest.
    pub(crate) fn decode_resource(bytes: &[u8]) -> Result<String, CodecError> {
        let mut decoder = Decoder::new(bytes);
        // It is the first field of the proposal, which begins the content, which begins the row.
        let entered = (0..3).try_for_each(|_| decoder.array().map(drop));
        let resource = entered.and_then(|()| decoder.decode());
        resource.map_err(|error| CodecError { what: "content", at: error.position() })
    }
}

/// Payload bytes up to which the payload is in the row of the content; it is read with that.
pub(crate) const PAYLOAD_WITH_CONTENT_MAX: usize = 1_024;

/// Number of windows up to which they are in that row.
pub(crate) const WINDOWS_WITH_CONTENT_MAX: usize = 16;

/// Payload bytes as sent.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct PayloadRow {
    /// The bytes.
    #[cbor(n(0), with = "minicbor::bytes")]
    pub bytes: Vec<u8>,
}

/// One of an agent's submits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AgentSubmit {
    #[n(0)]
    pub(crate) intent: IntentId,
    #[n(1)]
    pub(crate) at: LogTime,
}

#[derive(Encode)]
pub(crate) struct NewContentRow<'c> {
    #[n(0)]
    pub(crate) content: NewContent<'c>,
    #[n(1)]
    pub(crate) payload: Option<&'c ByteSlice>,
    #[n(2)]
    pub(crate) windows: &'c [(Digest, u64)],
}

/// The fields of a [`Content`], under the same numbers.
#[derive(Encode)]
pub(crate) struct NewContent<'c> {
    #[n(0)]
    proposal: Encoded<'c>,
    #[n(1)]
    salt: &'c Salt,
    #[n(2)]
    decision: &'c Decision,
    #[n(3)]
    risk: &'c Risk,
    #[n(4)]
    record_count: Option<u64>,
    #[n(5)]
    environment: Option<&'c str>,
    #[n(6)]
    redacted: Option<&'c Redaction>,
    #[n(7)]
    context: Option<&'c str>,
    #[n(8)]
    counted: Option<&'c str>,
    #[n(9)]
    by_value: Option<&'c Digest>,
    #[n(10)]
    trace: Option<&'c TraceContext>,
    #[n(11)]
    labels: Option<&'c Labels>,
    #[n(12)]
    place: Option<&'c Digest>,
    #[cbor(n(13), skip_if = "<[String]>::is_empty")]
    resembles: &'c [String],
    #[n(14)]
    target_key: Option<&'c TargetKey>,
    #[n(15)]
    address: Option<CallerAddress>,
}

/// Bytes that are copied to the output as they are.
struct Encoded<'b>(&'b [u8]);

impl<'c> NewContent<'c> {
    /// `proposal` is the encoding of the content's proposal.
    pub(crate) fn new(content: &'c Content, proposal: &'c [u8]) -> Self {
        // Every field is named, so that a new one cannot be forgotten.
        let Content {
            proposal: _,
            salt,
            decision,
            risk,
            record_count,
            environment,
            redacted,
            context,
            counted,
            by_value,
            trace,
            labels,
            place,
            resembles,
            target_key,
            address,
        } = content;
        Self {
            proposal: Encoded(proposal),
            salt,
            decision,
            risk,
            record_count: *record_count,
            environment: environment.as_deref(),
            redacted: redacted.as_ref(),
            context: context.as_deref(),
            counted: counted.as_deref(),
            by_value: by_value.as_ref(),
            trace: trace.as_ref(),
            labels: labels.as_deref(),
            place: place.as_ref(),
            resembles,
            target_key: target_key.as_ref(),
            address: *address,
        }
    }
}

impl<C> Encode<C> for Encoded<'_> {
    fn encode<W: Write>(&self, encoder: &mut Encoder<W>, _: &mut C) -> Result<(), Error<W::Error>> {
        encoder.writer_mut().write_all(self.0).map_err(Error::write)
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use types::codec::{decode, encode};
    use types::{LogIndex, LogTime, Outcome, Proposal, RiskLevel};

    use super::*;

    /// Every combination of the optional fields, since absent ones at the end are left out.
    #[test]
    fn new_content_encodes_like_content() {
        let none = None::<u8>;
        let fields = (
            "crm", "write", none, none, 0, none, none, none, none, [0_u8; 0], none, none, 9, none,
            none, false,
        );
        let proposal: Proposal = decode(&encode(&fields), "proposal").unwrap();
        let (digest, at) = (Digest([1; 32]), LogTime(5));
        let decision = (Outcome::Allow, [0_u8; 0], 1, none, digest, at);
        let decision: Decision = decode(&encode(&decision), "decision").unwrap();
        let trace = TraceContext { trace_id: [3; 16], span_id: [4; 8], is_sampled: true };
        for present in 0..1_u16 << 12 {
            let has = |field: u8| present & (1_u16 << field) != 0;
            let content = Content {
                proposal: proposal.clone(),
                salt: Salt([2; 32]),
                decision: decision.clone(),
                risk: Risk { score_hundredths: 0, level: RiskLevel::Low, factors: Vec::new() },
                record_count: has(0).then_some(3),
                environment: has(1).then(|| String::from("production")),
                redacted: has(2).then_some(Redaction { at, by: None, index: LogIndex(6) }),
                context: has(3).then(|| String::from("{}")),
                counted: has(4).then(|| String::from("3 records")),
                by_value: has(5).then_some(digest),
                trace: has(6).then_some(trace),
                labels: has(7).then(Default::default),
                place: has(8).then_some(digest),
                resembles: Vec::from_iter(has(9).then(|| String::from("CRM"))),
                target_key: has(10).then_some(TargetKey { digest, in_use_since: None }),
                address: has(11).then_some(core::net::IpAddr::from([192, 0, 2, 7]).into()),
            };
            let encoded = encode(&NewContent::new(&content, &encode(&proposal)));
            assert_eq!(encoded, encode(&content));
            assert_eq!(decode::<Content>(&encoded, "content").unwrap(), content);
            let row = ContentRow { content, payload: None, windows: Vec::new(), payload_of: None };
            assert_eq!(ContentRow::decode_resource(&encode(&row)).unwrap(), proposal.destination);
            assert!(ContentRow::decode_resource(&encoded).is_err(), "a content is not a row");
        }
    }
}
