//! The checker of runs under faults, simulated and real: what clients sent, were answered and read,
//! and the effects at targets, checked against what the gate promises.
//!
//! Written from the promises alone. Invariant: it uses nothing of the gate but the digest of the
//! types, so that it shares no mistake with what it checks.
#![forbid(unsafe_code)]

pub mod audit;
pub mod budgets;
pub mod changes;
pub mod effects;
pub mod entries;
pub mod freezes;
pub mod guarded;
pub mod history;
pub mod life;
pub mod questions;
