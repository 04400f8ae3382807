//! A [`ContentRow`](crate::ContentRow) for writing: it borrows its parts, and its proposal is
//! encoded already.
//!
//! Invariant: it has the same encoding as the row that it stands for.

use alloc::string::String;

use minicbor::bytes::ByteSlice;
use minicbor::encode::{Error, Write};
use minicbor::{Encode, Encoder};
use types::{Digest, Risk, Salt, TraceContext};

use crate::rows::labels::Labels;
use crate::rows::restore::TargetKey;
use crate::rows::retention::Redaction;
use crate::rows::{Content, Decision};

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
        for present in 0..1_u16 << 11 {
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
            };
            let encoded = encode(&NewContent::new(&content, &encode(&proposal)));
            assert_eq!(encoded, encode(&content));
            assert_eq!(decode::<Content>(&encoded, "content").unwrap(), content);
        }
    }
}
