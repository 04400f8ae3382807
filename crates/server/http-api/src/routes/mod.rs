//! The table of routes, and the documents that are generated from it.

pub(crate) mod openapi;
mod parameters;
pub(crate) mod route;
pub(crate) mod table;
