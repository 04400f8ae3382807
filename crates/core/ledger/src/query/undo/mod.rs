//! Queries on rollbacks and undos.

pub(crate) mod rollbacks;
pub(crate) mod undos;
