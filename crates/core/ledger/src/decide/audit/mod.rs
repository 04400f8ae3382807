//! Signing the audit tree, keeping its cosignatures, and moving the cursors of sinks.

pub(crate) mod checkpoint;
pub(crate) mod sinks;
pub(crate) mod witness;
