//! Queries on the audit log: its leaves, its tree and its search index.

pub(crate) mod addresses;
pub(crate) mod bisect;
pub(crate) mod checkpoints;
mod earlier;
pub(crate) mod feed;
pub(crate) mod joins;
pub(crate) mod leaf_times;
pub(crate) mod leaves;
pub(crate) mod recent_terms;
pub(crate) mod scan;
pub(crate) mod scrub;
pub(crate) mod sinks;
pub(crate) mod trail;
pub(crate) mod tree;
