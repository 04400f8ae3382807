//! Statements of databases and calls of interfaces, as data.

pub(crate) mod bound;
pub mod graphql;
pub mod sql;
pub mod statement;
