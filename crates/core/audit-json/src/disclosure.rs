//! Disclosures: the salts and values that open the commitments in the leaves of a receipt.
//!
//! ```text
//! quorum-gate-disclosure/1
//! open 12 payload 3q2+… eyJh…     leaf, name of the commitment, and salt and value in base64
//! quorum-gate-receipt/1           an ordinary receipt follows
//! ```
//! Invariant: a commitment keeps its name, and each line has one canonical form.

use std::fmt;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ledger::forms::audit::{LeafBody, LeafRestore, LeafRetention};
use ledger::forms::people::LeafPeople;
use types::{Digest, Salt};

/// The first line of a receipt with a disclosure.
pub const FIRST_LINE: &str = "quorum-gate-disclosure/1";

/// The total size of the values that one receipt can disclose.
pub const VALUE_BYTES_MAX: usize = 2 * types::limits::BODY_BYTES_MAX;

/// What a commitment stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Field {
    /// The payload of a submit or a revision.
    Payload,
    /// The rest of the request, such as its action and metadata, in CBOR.
    Request,
    /// The agent's context.
    Context,
    /// The requests and answers of look-ups, in CBOR.
    Lookups,
    /// The reason that a person or the gate gave.
    Reason,
    /// What the write returned.
    Result,
    /// The owner of a reviewer's key, which usually is their address.
    Owner,
}

impl Field {
    const ALL: [Self; 7] = [
        Self::Payload,
        Self::Request,
        Self::Context,
        Self::Lookups,
        Self::Reason,
        Self::Result,
        Self::Owner,
    ];

    /// The name in a disclosure.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Payload => "payload",
            Self::Request => "request",
            Self::Context => "context",
            Self::Lookups => "lookups",
            Self::Reason => "reason",
            Self::Result => "result",
            Self::Owner => "owner",
        }
    }
}

/// The commitments in a leaf of an intent that a disclosure can open.
#[must_use]
pub fn commitments(body: &LeafBody) -> Vec<(Field, Digest)> {
    let all = match body {
        LeafBody::Submitted { payload, proposal, .. } => {
            vec![(Field::Payload, *payload), (Field::Request, Some(*proposal))]
        }
        LeafBody::Revised(revised) => vec![
            (Field::Payload, revised.payload),
            (Field::Request, Some(revised.proposal)),
            (Field::Reason, revised.reason),
        ],
        LeafBody::Evidence(evidence) => {
            vec![(Field::Context, evidence.context), (Field::Lookups, evidence.lookups)]
        }
        LeafBody::Approved { reason, owner, .. } => {
            vec![(Field::Reason, *reason), (Field::Owner, *owner)]
        }
        LeafBody::Reported { result, .. } => vec![(Field::Result, *result)],
        other => vec![(Field::Reason, reason(other))],
    };
    all.into_iter().filter_map(|(field, digest)| Some((field, digest?))).collect()
}

fn reason(body: &LeafBody) -> Option<Digest> {
    match body {
        LeafBody::Ended { reason, .. }
        | LeafBody::Resolved { reason, .. }
        | LeafBody::DoubtBegan { why: reason, .. }
        | LeafBody::GivenBack { why: reason, .. }
        | LeafBody::Drifted(_, reason) => *reason,
        LeafBody::ReportedLate(late) => late.why,
        LeafBody::RowsRead(read) => read.fault,
        LeafBody::Retention(kept) => match kept.as_ref() {
            LeafRetention::Redacted { reason } => *reason,
            LeafRetention::HoldPlaced { reason, .. } | LeafRetention::HoldLifted { reason, .. } => {
                Some(*reason)
            }
        },
        LeafBody::Restored(restored) => match restored.as_ref() {
            LeafRestore::OutcomeUnknown(reason) => Some(*reason),
            LeafRestore::Lineage(_) => None,
        },
        LeafBody::People(people) => match people.as_ref() {
            LeafPeople::StandingBounded(_, bounds, _) => *bounds,
            _ => None,
        },
        _ => None,
    }
}

/// One line of a disclosure.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Opening {
    /// The sequence number of the leaf that has the commitment.
    pub sequence: u64,
    /// Which of the leaf's commitments it opens.
    pub field: Field,
    /// The salt of the commitment.
    pub salt: Salt,
    /// The exact bytes that were committed to.
    pub value: Vec<u8>,
}

impl Opening {
    /// Computes the commitment that a leaf must have for this value.
    #[must_use]
    pub fn commitment(&self) -> Digest {
        match self.field {
            Field::Payload | Field::Lookups => self.salt.commit(&Digest::of(&self.value).0),
            _ => self.salt.commit(&self.value),
        }
    }

    /// Reads a line without its newline. Only the form that the gate writes is accepted.
    #[must_use]
    pub fn parse(line: &str) -> Option<Self> {
        let words: Vec<&str> = line.splitn(5, ' ').collect();
        let ["open", sequence, field, salt, value] = words[..] else { return None };
        let opening = Self {
            sequence: sequence.parse().ok()?,
            field: Field::ALL.into_iter().find(|known| known.name() == field)?,
            salt: Salt(BASE64_STANDARD.decode(salt).ok()?.try_into().ok()?),
            value: if value == "-" { Vec::new() } else { BASE64_STANDARD.decode(value).ok()? },
        };
        (opening.to_string() == line).then_some(opening)
    }
}

impl fmt::Display for Opening {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (field, salt) = (self.field.name(), BASE64_STANDARD.encode(self.salt.0));
        // An editor would remove the space before an empty value.
        let value =
            if self.value.is_empty() { "-".into() } else { BASE64_STANDARD.encode(&self.value) };
        write!(f, "open {} {field} {salt} {value}", self.sequence)
    }
}
