//! The audit log: entries, trails, proofs, exports, redactions and legal holds.

mod disclosure;
pub(crate) mod entries;
pub(crate) mod exports;
pub(crate) mod filter;
mod kinds;
pub(crate) mod legal_holds;
pub(crate) mod log;
mod origins;
pub(crate) mod position;
pub(crate) mod proofs;
pub(crate) mod query;
pub(crate) mod redactions;
pub(crate) mod stream;
pub(crate) mod tiles;
mod titles;
