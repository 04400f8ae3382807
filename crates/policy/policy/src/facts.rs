//! Facts: everything that judgement needs to know about an intent, extracted once.
//!
//! The node that takes the request makes them; they travel in the command, so that apply parses no
//! text and matches no pattern. They name the set they were made for; by another set they are held.
//! Invariant: one finding per rule in force, in the rules' order.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};
use types::{Digest, Hit, LogTime, LookupAnswer, LookupRequest, Risk, StandingId};

use crate::approvers::Nomination;
use crate::bindings::{Binding, PinnedRecord};
use crate::budgets::{Charge, Mark, Quantity};
use crate::resources::{DeclarationFault, FaultKind};

/// What the rules asked of one intent.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Facts {
    /// Version of the set that these facts were made for.
    #[n(0)]
    pub policy_version: u64,
    /// [`crate::PolicySet::digest`] of that set.
    #[n(1)]
    pub set_digest: Digest,
    /// Over the names and rules that matched, no lines, no files: moving a rule changes nothing.
    #[n(2)]
    pub rules_digest: Digest,
    /// Records counted in the payload, which may be about more; `None` where none can be counted.
    #[n(3)]
    pub record_count: Option<u64>,
    /// The agent's own count.
    #[n(4)]
    pub claimed_count: Option<u64>,
    /// Something in the set judges this intent.
    #[n(5)]
    pub covered: bool,
    /// Nothing covers it, it names no policy and is spelled as existing clients spell it.
    #[n(6)]
    pub peer_uncovered: bool,
    /// Gates name the resource, but none of them this trigger.
    #[n(7)]
    pub trigger_unmatched: bool,
    /// The policy that was named and does not exist.
    #[n(8)]
    pub policy_missing: Option<String>,
    /// Why the payload cannot be read safely, such as a duplicate key in a JSON text.
    #[n(9)]
    pub payload_fault: Option<String>,
    /// What matched, and what its rules found.
    #[n(10)]
    pub findings: Vec<ScopeFacts>,
    /// Returned to existing clients; it decides nothing.
    #[n(11)]
    pub risk: Risk,
    /// Version of the destinations that these facts were made for: one of them may declare the
    /// environment. `None` if there were none.
    #[n(12)]
    pub destinations_version: Option<u64>,
    /// Why the request is refused before it is judged.
    #[n(13)]
    pub profile_fault: Option<ProfileFault>,
    /// The environment that the agent claims, unless it is too long for a name.
    #[n(14)]
    pub environment: Option<String>,
    /// A rule in force depends on the target's current values: these facts have only the agent's
    /// claim.
    #[cbor(n(15), skip_if = "types::codec::is_false")]
    pub wants_rows: bool,
    /// Where the destination carries out intents in order: digest of its name and the value of
    /// `order_by`.
    #[n(16)]
    pub order_key: Option<Digest>,
    /// The shape of the payload, where a standing approval may cover the intent.
    #[n(17)]
    pub shape: Option<Shape>,
    /// What expressions saw besides the payload; `None` unless a rule needs evidence.
    #[n(18)]
    pub evidence: Option<Box<Evidence>>,
    /// How [`Facts::record_count`] came about, unless the payload is simply one record.
    #[n(19)]
    pub counted: Option<String>,
    /// One entry for each standing approval with bounds that the agent has for this resource.
    #[n(20)]
    pub bounds: Option<Vec<BoundsCheck>>,
    /// The digest of the payload with its numbers in canonical spelling, if some have another.
    #[n(21)]
    pub by_value: Option<Digest>,
    /// Why the declared resources stop the intent; from feature level 16 on.
    #[n(22)]
    pub declaration_fault: Option<Box<DeclarationFault>>,
    /// The payload of a stored intent has other declared meanings than when it was last judged;
    /// from feature level 16 on.
    #[cbor(n(23), skip_if = "types::codec::is_false")]
    pub has_other_meanings: bool,
    /// False only in facts that were stored below feature level 17. If it is true, reasons get an
    /// identity, and a near miss has the findings of what it resembles.
    #[cbor(n(24), skip_if = "types::codec::is_false")]
    pub has_present_rules: bool,
    /// The resources that it nearly names or that are its twins, and whose rules judge it too; from
    /// feature level 17 on.
    #[cbor(n(25), skip_if = "Vec::is_empty")]
    pub resembles: Vec<String>,
    /// The scopes that hold it because its resource has another spelling than theirs; from feature
    /// level 17 on.
    #[cbor(n(26), skip_if = "Vec::is_empty")]
    pub misspellings: Vec<Misspelling>,
    /// Why the HTTP proxy leaves it to people, in the proxy's words; from feature level 17 on.
    #[n(27)]
    pub why_unmapped: Option<String>,
}

/// A gate or an entry whose resource the intent spells differently.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Misspelling {
    /// Which.
    #[n(0)]
    pub scope: ScopeRef,
    /// The reason that people read.
    #[n(1)]
    pub message: String,
}

/// Whether an intent is within the bounds of one standing approval.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct BoundsCheck {
    /// The standing approval.
    #[n(0)]
    pub standing: StandingId,
    /// What the intent adds to its total. It is `None` if the condition is not true, or if the
    /// amount is unknown.
    #[n(1)]
    pub amount: Option<Quantity>,
}

/// What the rules of an intent depend on, besides its payload and the ledger.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Evidence {
    /// The value of `now`.
    #[n(0)]
    pub now: LogTime,
    /// An expression could not be evaluated.
    #[n(1)]
    pub has_failed: bool,
    /// The look-ups that were used, in the order of their names and keys.
    #[cbor(n(2), skip_if = "Vec::is_empty")]
    pub answers: Vec<LookupAnswer>,
    /// What the intent leaves behind for order rules.
    #[cbor(n(3), skip_if = "Vec::is_empty")]
    pub marks: Vec<Mark>,
    /// The looked-up values that an approval may be bound to.
    #[cbor(n(4), skip_if = "Vec::is_empty")]
    pub bindings: Vec<Binding>,
    /// Whether a rule read `write_time` or the target's `before`, so that the claim must evaluate
    /// it again; from feature level 17 on.
    #[cbor(n(5), skip_if = "types::codec::is_false")]
    pub is_volatile: bool,
    /// The pinned values of each record that was looked up; from feature level 17 on.
    #[cbor(n(6), skip_if = "Vec::is_empty")]
    pub pins: Vec<PinnedRecord>,
    /// The positions of the answers that are failures which may pass; from feature level 18 on.
    #[cbor(n(7), skip_if = "Vec::is_empty")]
    pub passing_faults: Vec<u32>,
    /// Look-ups without an answer. Until the facts are extracted again with these answers, the
    /// rules that need them hold.
    #[cbor(skip)]
    pub wanted: Vec<LookupRequest>,
}

/// What payloads of one kind have in common.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Shape {
    /// Digest of the names of its fields, whatever their order and the number of records.
    #[n(0)]
    pub fields: Digest,
    /// It is about the records that it lists and no others, and their fields have names.
    #[n(1)]
    pub is_counted: bool,
    /// Digest of its SQL verbs and tables, mutations, programs and HTTP methods, if it has any.
    #[n(2)]
    pub operations: Option<Digest>,
    /// Digest of its operations with their hosts, paths and other targets, if it has a command line
    /// or calls a file tool; from feature level 17 on. In a kind, it replaces `operations`.
    #[n(3)]
    pub targets: Option<Digest>,
    /// One of those targets is not written out; from feature level 17 on.
    #[cbor(n(4), skip_if = "types::codec::is_false")]
    pub hides_target: bool,
}

impl Shape {
    /// Whether a standing approval can be given for payloads of this shape.
    #[must_use]
    pub fn is_coverable(&self) -> bool {
        self.is_counted && !self.hides_target
    }
}

/// What is wrong with an intent's typed profile.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum ProfileFault {
    /// A rule asks for a profile and none was sent.
    #[n(0)]
    Required {
        /// The one asked for.
        #[n(0)]
        required: String,
    },
    /// A rule asks for another profile.
    #[n(1)]
    Mismatch {
        /// The one asked for.
        #[n(0)]
        required: String,
        /// The one sent.
        #[n(1)]
        sent: String,
    },
    /// Metadata is not what the profile asks for.
    #[n(2)]
    Invalid {
        /// The profile sent.
        #[n(0)]
        profile: String,
        /// Field by field.
        #[n(1)]
        messages: Vec<String>,
    },
}

impl Facts {
    /// Whether the payload does not fit its schema, so that no rule was evaluated.
    #[must_use]
    pub fn breaks_schema(&self) -> bool {
        self.declaration_fault.as_ref().is_some_and(|fault| fault.kind == FaultKind::Schema)
    }

    /// The count that thresholds see: the larger of the agent's and ours.
    #[must_use]
    pub fn count(&self) -> Option<u64> {
        self.record_count.max(self.claimed_count)
    }

    /// The look-ups that were used.
    #[must_use]
    pub fn answers(&self) -> &[LookupAnswer] {
        self.evidence.as_ref().map_or(&[], |evidence| &evidence.answers)
    }

    /// The look-ups that met a passing fault.
    pub fn passing_faults(&self) -> impl Iterator<Item = &LookupRequest> {
        let positions = self.evidence.iter().flat_map(|evidence| &evidence.passing_faults);
        positions.filter_map(|at| Some(&self.answers().get(*at as usize)?.request))
    }

    /// See [`Evidence::is_volatile`].
    #[must_use]
    pub fn is_volatile(&self) -> bool {
        self.evidence.as_ref().is_some_and(|evidence| evidence.is_volatile)
    }

    /// See [`Evidence::pins`].
    #[must_use]
    pub fn pins(&self) -> &[PinnedRecord] {
        self.evidence.as_ref().map_or(&[], |evidence| &evidence.pins)
    }

    /// The values with which data names approvers.
    pub fn nominations(&self) -> impl Iterator<Item = &Nomination> {
        self.findings.iter().flat_map(|scope| &scope.findings).flat_map(Finding::nominations)
    }

    /// The look-ups that must be read before these facts are complete.
    #[must_use]
    pub fn wanted(&self) -> &[LookupRequest] {
        self.evidence.as_ref().map_or(&[], |evidence| &evidence.wanted)
    }
}

/// A place in the set that has rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub enum ScopeRef {
    /// Index into [`crate::PolicySet::gates`].
    #[n(0)]
    Gate(#[n(0)] u32),
    /// Index into [`crate::PolicySet::resources`].
    #[n(1)]
    Resource(#[n(0)] u32),
    /// The `default_policy`.
    #[n(2)]
    Default,
    /// Index into [`crate::PolicySet::named`].
    #[n(3)]
    Named(#[n(0)] u32),
    /// Index into [`crate::PolicySet::shadow_gates`].
    #[n(4)]
    Shadow(#[n(0)] u32),
}

impl ScopeRef {
    /// The word that keeps the stored digests of different kinds of scopes apart. It never changes.
    #[must_use]
    pub fn kind(self) -> &'static str {
        match self {
            Self::Gate(_) => "gate",
            Self::Resource(_) => "resource",
            Self::Default => "default",
            Self::Named(_) => "policy",
            Self::Shadow(_) => "shadow",
        }
    }
}

/// One scope that matched.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ScopeFacts {
    /// Which.
    #[n(0)]
    pub scope: ScopeRef,
    /// Index of the overlay in force.
    #[n(1)]
    pub environment: Option<u32>,
    /// One per rule in force.
    #[n(2)]
    pub findings: Vec<Finding>,
    /// Set if the scope is a gate whose `when` is not plainly true.
    #[n(3)]
    pub applies: Option<Applies>,
    /// Up to feature level 16: the resource only resembles the name that the scope watches, so no
    /// rule was evaluated.
    #[cbor(n(4), skip_if = "types::codec::is_false")]
    pub is_near_match: bool,
    /// The intent is a rollback, and no rule failed on a look-up or a limit. A rule that could not
    /// be evaluated then lacks a value that nobody can supply, so people may decide.
    #[cbor(n(5), skip_if = "types::codec::is_false")]
    pub may_lack_values: bool,
    /// The positions of the order rules that are newer than the intent. They have no history of the
    /// time before it, so they only hold it; from feature level 17 on.
    #[cbor(n(6), skip_if = "Vec::is_empty")]
    pub new_order_rules: Vec<u32>,
    /// The scope applies only to a twin of the intent, such as the REST route of a mutation.
    /// Its rules expect another payload, so people may decide where one cannot be evaluated.
    #[cbor(n(7), skip_if = "types::codec::is_false")]
    pub is_twin: bool,
}

impl ScopeFacts {
    /// The facts of a scope that plainly applies.
    #[must_use]
    pub fn new(scope: ScopeRef, environment: Option<u32>, findings: Vec<Finding>) -> Self {
        Self {
            scope,
            environment,
            findings,
            applies: None,
            is_near_match: false,
            may_lack_values: false,
            new_order_rules: Vec::new(),
            is_twin: false,
        }
    }
}

/// Whether a gate with a `when` applies.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Applies {
    /// Its condition is false. It covers the resource, and has no findings.
    #[n(0)]
    No,
    /// Why its condition could not be evaluated. The intent is held, and the gate's rules say who
    /// approves it, but they do not block it.
    #[n(1)]
    Unknown(#[n(0)] String),
}

/// What one rule found in the intent.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Finding {
    /// Nothing to object to, or nothing to look for.
    #[n(0)]
    Silent,
    /// The rule could not be evaluated; judgement holds with this message.
    #[n(1)]
    Failed(#[n(0)] String),
    /// The rule objects.
    #[n(2)]
    Found(#[n(0)] Objection),
    /// The count at the rule's own path.
    #[n(3)]
    Count(#[n(0)] u64),
    /// Keys of dedup windows, and why there is no key for some record.
    #[n(4)]
    Keys(#[n(0)] Vec<KeyFact>, #[n(1)] Option<String>),
    /// Fields that would be cleared.
    #[n(5)]
    Cleared(#[n(0)] Objection),
    /// The accounts of a budget or an order rule, and why some record has none.
    #[n(6)]
    Charges(#[n(0)] Vec<Charge>, #[n(1)] Option<String>),
    /// The approvers that data names; from feature level 17 on.
    #[n(7)]
    Nominations(#[n(0)] Vec<Nomination>),
}

impl Finding {
    /// The approvers that data names, if this is the finding of a `require_approvals` with `from`.
    #[must_use]
    pub fn nominations(&self) -> &[Nomination] {
        if let Self::Nominations(all) = self { all } else { &[] }
    }
}

/// An objection and where it applies.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Objection {
    /// For people; empty where judgement words it.
    #[n(0)]
    pub message: String,
    /// The first hits, at most [`types::limits::HITS_MAX`].
    #[n(1)]
    pub hits: Vec<Hit>,
    /// All hits.
    #[n(2)]
    pub total: u64,
    /// See [`types::Cause::UnknownFunctions`]; from feature level 17 on.
    #[n(3)]
    pub unknown_functions: Option<Digest>,
}

impl Objection {
    /// An objection without hits.
    pub fn saying(message: String) -> Self {
        Self { message, hits: Vec::new(), total: 0, unknown_functions: None }
    }
}

/// One key of a dedup window.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct KeyFact {
    /// Identifies the window.
    #[n(0)]
    pub fingerprint: Digest,
    /// Path of the record, or `$`.
    #[n(1)]
    pub path: String,
    /// The values, cut to [`types::limits::HIT_EXCERPT_CHARS_MAX`] characters.
    #[n(2)]
    pub shown: String,
}
