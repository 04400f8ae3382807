//! The audit log, its proofs and retention.

pub(crate) mod legal_holds;
pub(crate) mod origins;
pub(crate) mod proofs;
pub(crate) mod redactions;
pub(crate) mod refused_actions;
pub(crate) mod signed;
pub(crate) mod streams;
pub(crate) mod tiles;
pub(crate) mod trails;
pub(crate) mod tree;
