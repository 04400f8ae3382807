//! Retention: redactions, pruning and legal holds.

pub(crate) mod legal_hold;
pub(crate) mod log_entries;
pub(crate) mod prune;
pub(crate) mod redact;
