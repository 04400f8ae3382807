//! Fairness between agents on one node: turns, quotas, and who sends how much.

pub(crate) mod quotas;
pub(crate) mod traffic;
pub(crate) mod turns;
