//! The vocabulary that the generator, the model and the system under test share.
//!
//! Every scenario takes place at a bank with two accounts, two agents and a few reviewers. The
//! world is this small so that random steps often concern the same intent, budget or person.

mod approvers;
mod bank;
mod events;
mod rules;
mod steps;

pub(crate) use approvers::*;
pub(crate) use bank::*;
pub(crate) use events::*;
pub(crate) use rules::*;
pub(crate) use steps::*;

/// Time since the start of a history, or a duration.
pub(crate) type Seconds = u64;

/// The length of every dedup window, budget, order rule, standing approval and delegation.
pub(crate) const WINDOW: Seconds = 60;
/// When the security group may stand in for the finance group, if the rule escalates.
pub(crate) const ESCALATION: Seconds = 30;
/// The expiry that agents ask for.
pub(crate) const EXPIRY: Seconds = 600;
/// The expiry that [`Rule::ExpiresSoon`] sets.
pub(crate) const SHORT_EXPIRY: Seconds = 90;
/// How long the look-up is retried, if the policy asks for that.
pub(crate) const RETRY: Seconds = 60;
/// How long a claim lasts without a report.
pub(crate) const LEASE: Seconds = 900;

/// A policy, and the steps that follow once it is applied.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct History {
    /// The feature level at which it begins.
    pub(crate) level: u32,
    pub(crate) policy: Policy,
    pub(crate) steps: Vec<Step>,
}
