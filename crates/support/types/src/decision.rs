//! Decisions: the outcome of policy and the reasons, rule by rule.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

use crate::digest::Digest;

/// The outcome of one rule, or of policy as a whole. Ordered by severity: the most severe wins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(index_only)]
pub enum Outcome {
    /// Allowed.
    #[n(0)]
    Allow,
    /// Held until a person decides.
    #[n(1)]
    Hold,
    /// A duplicate: the same action was submitted inside its dedup window.
    #[n(2)]
    Duplicate,
    /// Blocked.
    #[n(3)]
    Block,
}

impl Outcome {
    /// The name used on the wire.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Allow => "allow",
            Self::Hold => "hold",
            Self::Duplicate => "duplicate",
            Self::Block => "block",
        }
    }
}

/// The document, or the part of one, that a rule belongs to.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum RuleSource {
    /// A named gate, or the `resources` entry of a gate file (then the resource's name).
    #[n(0)]
    Gate(#[n(0)] String),
    /// A named policy.
    #[n(1)]
    Policy(#[n(0)] String),
    /// The `default_policy` of the set.
    #[n(2)]
    Default,
    /// No document: the gate's own rule, such as "no policy covers this resource".
    #[n(3)]
    System,
}

/// File and line (from 1) of a rule; line 0 and no file for the gate's own rules.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct SourceLocation {
    /// File name inside the policy set, such as `gates.yaml`.
    #[n(0)]
    pub file: String,
    /// Line, from 1.
    #[n(1)]
    pub line: u32,
}

/// One place in a payload that a rule objects to.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Hit {
    /// JSON path, such as `$.messages[0].body`; `$` for a text payload.
    #[n(0)]
    pub path: String,
    /// What was found, at most [`crate::limits::HIT_EXCERPT_CHARS_MAX`] characters.
    #[n(1)]
    pub excerpt: String,
}

/// The result of one rule.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Reason {
    /// The document that the rule belongs to.
    #[n(0)]
    pub source: RuleSource,
    /// The rule's key in the document, or the gate's own code, such as `no_policy`.
    #[n(1)]
    pub rule: String,
    /// Its outcome.
    #[n(2)]
    pub outcome: Outcome,
    /// The explanation for people.
    #[n(3)]
    pub message: String,
    /// File and line of the rule.
    #[n(4)]
    pub place: SourceLocation,
    /// The first hits, at most [`crate::limits::HITS_MAX`].
    #[n(5)]
    pub hits: Vec<Hit>,
    /// How many hits there were in all.
    #[n(6)]
    pub hits_total: u64,
    /// Which rule spoke, and why. It is absent below feature level 17, and in the reasons that only
    /// describe the state of an intent, such as a pending preview.
    #[n(7)]
    pub identity: Option<ReasonIdentity>,
}

/// Identifies a reason without its wording.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ReasonIdentity {
    /// The id of the rule. It stays the same if the rule moves or gets another message, and if its
    /// gate is renamed with `formerly`.
    #[n(0)]
    pub rule: Digest,
    /// Why the rule has this outcome.
    #[n(1)]
    pub cause: Cause,
}

/// Why a rule has a result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Cause {
    /// The rule applies to the intent.
    #[n(0)]
    Applies,
    /// An expression of the rule could not be evaluated.
    #[n(1)]
    Unevaluated,
    /// A threshold applies to this number of records, if that is known.
    #[n(2)]
    Count(#[n(0)] Option<u64>),
    /// A condition is true of SQL that calls unknown functions. This is a digest of their names.
    #[n(3)]
    UnknownFunctions(#[n(0)] Digest),
    /// A condition is true whose rule lets the agent's owner confirm.
    #[n(4)]
    Confirmable,
}

impl Reason {
    /// Whether it does not stop the intent, or lets the agent's owner confirm it.
    #[must_use]
    pub fn permits_confirmation(&self) -> bool {
        self.outcome == Outcome::Allow
            || self.identity.is_some_and(|identity| identity.cause == Cause::Confirmable)
    }

    /// Whether it only says that an expression of a rule could not be evaluated.
    #[must_use]
    pub fn is_evaluation_error(&self) -> bool {
        match self.identity {
            Some(identity) => identity.cause == Cause::Unevaluated,
            None => self.reads_like_evaluation_error(),
        }
    }

    /// Whether both are the same result of the same rule, wherever that rule stands.
    #[must_use]
    pub fn is_same_as(&self, other: &Self) -> bool {
        let has_same_rule = match self.identity.zip(other.identity) {
            Some((own, other)) => own == other,
            None => {
                (&self.source, &self.rule, &self.message)
                    == (&other.source, &other.rule, &other.message)
            }
        };
        has_same_rule
            && (self.outcome, &self.hits, self.hits_total)
                == (other.outcome, &other.hits, other.hits_total)
    }

    /// Reasons from below feature level 17 have only their messages.
    fn reads_like_evaluation_error(&self) -> bool {
        let message = &self.message;
        self.outcome == Outcome::Hold
            && (self.rule == "block_unchecked"
                || message.starts_with("The condition could not be evaluated")
                || (message.starts_with("The budget `") || message.starts_with('`'))
                    && message.contains("` could not be checked"))
    }
}
