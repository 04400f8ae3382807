//! The audit log: signed heads, sinks and retention.

pub(crate) mod checkpoints;
pub(crate) mod heads;
pub(crate) mod results;
pub(crate) mod retention;
pub(crate) mod sinks;
