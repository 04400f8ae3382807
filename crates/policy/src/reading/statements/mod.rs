//! Statements of databases and calls of interfaces, as data.

pub(crate) mod bound;
pub(crate) mod graphql;
pub(crate) mod sql;
pub(crate) mod statement;
