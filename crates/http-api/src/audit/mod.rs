//! The audit log: entries, trails, proofs, exports, redactions and legal holds.

pub(crate) mod entries;
pub(crate) mod exports;
pub(crate) mod legal_holds;
pub(crate) mod log;
pub(crate) mod proofs;
pub(crate) mod query;
pub(crate) mod redactions;
pub(crate) mod routes;
pub(crate) mod stream;
pub(crate) mod tiles;
