//! The keys of a node, in files.

pub(crate) mod admin_recovery;
pub(crate) mod audit_key;
pub mod data_key;
pub(crate) mod first_key;
