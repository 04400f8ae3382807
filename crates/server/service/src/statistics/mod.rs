//! Statistics of decisions, and the rules and policy versions that they refer to.
//!
//! All of it is computed when it is requested, from the audit log and the stored policies.

mod catalog;
mod counts;
pub(crate) mod period;
pub(crate) mod policies;
mod tally;
