//! Undos: one decision that releases the rollbacks of many writes.
//!
//! An undo is a held intent whose payload is its plan. Nobody claims it. Once people have allowed
//! it, the leader submits its *steps*, which are rollbacks, and [`crate::decide::release`] decides
//! each.
//!
//! Invariant: steps are submitted in order, each at most once, and only while the undo is allowed.

pub(crate) mod advance;
pub(crate) mod approvals;
pub(crate) mod guarded_rollback;
pub(crate) mod rollback;
pub(crate) mod start;
