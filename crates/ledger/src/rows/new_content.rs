//! A [`ContentRow`](crate::ContentRow) for writing: it borrows its parts, and its proposal is
//! encoded already.
//!
//! Invariant: it has the same encoding as the row that it stands for.

use alloc::vec::Vec;

use types::Digest;

use crate::direct::{Put, put_fields};
use crate::rows::Content;

pub(crate) struct NewContentRow<'c> {
    pub(crate) content: &'c Content,
    /// The encoding of the content's proposal.
    pub(crate) proposal: &'c [u8],
    pub(crate) payload: Option<&'c [u8]>,
    pub(crate) windows: &'c [(Digest, u64)],
}

/// A content, and the encoding of its proposal.
struct NewContent<'c>(&'c Content, Encoded<'c>);

/// Bytes that are copied to the output as they are.
struct Encoded<'b>(&'b [u8]);

impl Put for NewContentRow<'_> {
    fn put(&self, out: &mut Vec<u8>) {
        let content = NewContent(self.content, Encoded(self.proposal));
        put_fields!(out, [content, self.payload, self.windows]);
    }
}

impl Put for NewContent<'_> {
    fn put(&self, out: &mut Vec<u8>) {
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
        } = self.0;
        put_fields!(
            out,
            [
                self.1,
                salt,
                decision,
                risk,
                record_count,
                environment,
                redacted,
                context,
                counted,
                by_value,
                trace
            ]
        );
    }
}

impl Put for Encoded<'_> {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.0);
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::String;

    use types::codec::{decode, encode};
    use types::{LogIndex, LogTime, Outcome, Proposal, Risk, RiskLevel, Salt, TraceContext};

    use super::*;
    use crate::direct;
    use crate::rows::retention::Redaction;
    use crate::rows::{ContentRow, Decision};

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
        for present in 0..128 {
            let has = |field: u8| present & (1_u8 << field) != 0;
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
            };
            let (payload, windows) = (has(0).then_some(b"{}".as_slice()), [(digest, 300)]);
            let proposal = &encode(&proposal);
            let new = direct::encode(&NewContentRow {
                content: &content,
                proposal,
                payload,
                windows: &windows,
            });
            let (payload, windows) = (payload.map(Vec::from), windows.into());
            assert_eq!(new, encode(&ContentRow { content, payload, windows, payload_of: None }));
        }
    }
}
