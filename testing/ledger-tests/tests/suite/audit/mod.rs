//! The audit log, its tree and retention.

pub(crate) mod leaves;
pub(crate) mod legal_holds;
pub(crate) mod longest;
pub(crate) mod redactions;
pub(crate) mod search;
pub(crate) mod signed;
pub(crate) mod sinks;
pub(crate) mod time_jumps;
pub(crate) mod tree;
