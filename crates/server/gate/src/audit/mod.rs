//! The audit log: signed heads, sinks, retention, and the spans that are derived from it.

pub(crate) mod checkpoints;
mod disclosures;
pub(crate) mod heads;
pub(crate) mod hold_spans;
pub(crate) mod results;
pub(crate) mod retention;
pub(crate) mod sinks;
