//! The looked-up values that an approval can be bound to.
//!
//! Facts have a binding for everything that has read look-ups and may make the gate ask. The
//! reasons of a decision say which of them did.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{Digest, Outcome, Reason, RuleSource, StandingId};

/// The values that one rule has read, or that the look-ups pin.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Binding {
    /// What depends on them.
    #[n(0)]
    pub by: BoundBy,
    /// Covers all of the values, with the keys that they were read for.
    #[n(1)]
    pub digest: Digest,
    /// Where they are, for display. A long list is cut short.
    #[n(2)]
    pub fields: Vec<BoundField>,
}

/// What depends on the values of a binding.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum BoundBy {
    /// The `pin` of a look-up.
    #[n(0)]
    Pin,
    /// The `when` of a gate.
    #[n(1)]
    When(#[n(0)] RuleSource),
    /// A rule.
    #[n(2)]
    Rule {
        /// Its gate or policy.
        #[n(0)]
        source: RuleSource,
        /// Its key in the document.
        #[n(1)]
        key: String,
        /// Its line.
        #[n(2)]
        line: u32,
    },
    /// The total of a standing approval.
    #[n(3)]
    Standing(#[n(0)] StandingId),
}

/// A place in the answers of one look-up.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct BoundField {
    /// The look-up's name.
    #[n(0)]
    pub lookup: String,
    /// A JSON pointer (RFC 6901), which is empty for the whole answer.
    #[n(1)]
    pub pointer: String,
}

impl Binding {
    /// Whether people who approve an intent with these reasons approve these values too.
    #[must_use]
    pub fn binds(&self, reasons: &[Reason]) -> bool {
        let mut holding = reasons.iter().filter(|reason| reason.outcome > Outcome::Allow);
        match &self.by {
            BoundBy::Pin => true,
            BoundBy::When(source) => holding.any(|reason| reason.source == *source),
            BoundBy::Rule { source, key, line } => holding.any(|reason| {
                reason.source == *source && reason.rule == *key && reason.place.line == *line
            }),
            BoundBy::Standing(_) => false,
        }
    }
}

/// The values that a look-up pins in one record.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct PinnedRecord {
    /// A digest of the look-up's name and the record's keys.
    #[n(0)]
    pub record: Digest,
    /// A digest of the values.
    #[n(1)]
    pub values: Digest,
}

/// Whether a record that both lists have has other values in the second.
#[must_use]
pub fn have_changed(seen: &[PinnedRecord], now: &[PinnedRecord]) -> bool {
    seen.iter().any(|old| now.iter().any(|new| new.record == old.record && new != old))
}
