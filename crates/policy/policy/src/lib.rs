//! The judging core of policy: compiled sets, facts, and the decision that follows from them.
//!
//! `policy-compiler` makes a [`PolicySet`] of documents and [`Facts`] of an intent. Here
//! [`judge()`] makes a decision of facts, without clock, randomness, floats, parsing or patterns.
//! Invariant: a rule that errs never allows.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod approvals;
pub mod approvers;
mod audiences;
pub mod bindings;
pub mod budgets;
pub mod coverage;
pub mod declared;
pub mod facts;
mod identity;
pub mod judge;
mod new_rules;
pub mod resources;
pub mod rules;
pub mod set;
pub mod visibility;

pub use approvals::{ApprovalRule, Escalation, GroupNeed, Seats};
pub use coverage::{Coverage, coverage};
pub use facts::{
    Applies, BoundsCheck, Evidence, Facts, Finding, KeyFact, Misspelling, Objection, ProfileFault,
    ScopeFacts, ScopeRef, Shape,
};
pub use judge::{Context, DuplicateOf, Judgement, LedgerView, OpenWindow, WindowToOpen, judge};
pub use rules::RuleKind;
pub use set::{
    Document, DocumentKind, Environment, GateRules, NamedPolicy, PolicySet, ResourceEntry, Rule,
    RuleList,
};
