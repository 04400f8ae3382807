//! Policy: YAML rules are compiled, facts extracted from payloads, and facts judged.
//!
//! Two halves. With the feature `parse` (the edge): documents become a [`PolicySet`], a destination
//! or a channel, an intent becomes [`Facts`]. Always, and `no_std` (the core): [`judge`] makes a
//! decision of facts, without clock, randomness, floats, parsing or patterns.
//! Invariant: a rule that errs never allows.
#![cfg_attr(not(feature = "parse"), no_std)]
#![forbid(unsafe_code)]

extern crate alloc;
// The helpers of `tests/` name the crate; here they mean this one.
#[cfg(all(test, feature = "parse"))]
extern crate self as policy;

mod approvals;
pub mod budgets;
pub mod coverage;
pub mod declared;
pub mod facts;
pub mod judge;
pub mod rules;
pub mod set;

pub use approvals::{ApprovalRule, Escalation, GroupNeed, Seats};
pub use coverage::{Coverage, coverage};
pub use facts::{
    Applies, BoundsCheck, Evidence, Facts, Finding, KeyFact, Objection, ProfileFault, ScopeFacts,
    ScopeRef, Shape,
};
pub use judge::{Context, DuplicateOf, Judgement, LedgerView, OpenWindow, WindowToOpen, judge};
pub use rules::RuleKind;
pub use set::{
    Document, DocumentKind, Environment, GateRules, NamedPolicy, PolicySet, ResourceEntry, Rule,
    RuleList,
};

#[cfg(feature = "parse")]
mod compile;
#[cfg(feature = "parse")]
mod conditions;
#[cfg(feature = "parse")]
pub mod describe;
#[cfg(feature = "parse")]
pub mod diff;
#[cfg(feature = "parse")]
pub mod documents;
#[cfg(feature = "parse")]
pub mod duration;
#[cfg(feature = "parse")]
mod engine;
#[cfg(feature = "parse")]
mod expressions;
#[cfg(feature = "parse")]
mod highlight;
#[cfg(feature = "parse")]
pub mod json;
#[cfg(feature = "parse")]
pub mod listing;
#[cfg(feature = "parse")]
mod near;
#[cfg(feature = "parse")]
mod operations;
#[cfg(feature = "parse")]
mod outline;
#[cfg(feature = "parse")]
mod payload;
#[cfg(feature = "parse")]
pub mod profiles;
#[cfg(feature = "parse")]
mod reading;
#[cfg(feature = "parse")]
mod recipients;
#[cfg(feature = "parse")]
mod risk;
#[cfg(feature = "parse")]
mod shell;
#[cfg(feature = "parse")]
mod sql;
#[cfg(feature = "parse")]
pub mod test_file;
#[cfg(feature = "parse")]
mod text;

#[cfg(all(test, feature = "parse"))]
#[path = "../tests/common/mod.rs"]
mod common;

#[cfg(feature = "parse")]
pub use compile::{
    Compiled, Problem, SourceFile, beyond_groups, beyond_level, beyond_people, compile, distance,
    is_policy_file, nearest, needs_level, people_needed, plain_yaml, policy_id, reindented,
    reviser_notes,
};
#[cfg(feature = "parse")]
pub use conditions::CompiledBounds;
#[cfg(feature = "parse")]
pub use engine::Engine;
#[cfg(feature = "parse")]
pub use expression::Number;
#[cfg(feature = "parse")]
pub use outline::{Amount, Amounts, Figure, Outline, Sample, Shown};
#[cfg(feature = "parse")]
pub use payload::{AgentView, Inputs, Payload, Subject};
#[cfg(feature = "parse")]
pub use text::{mask, person_name};
