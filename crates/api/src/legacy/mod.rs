//! Deprecated: the spellings that are kept for clients of the older product, `zehrava-gate`.
//!
//! The gate still sends and accepts all of them. A type has them in its field `legacy`, which new
//! code should not read. `/openapi.json` marks every member of a `Legacy*` struct as deprecated.

pub mod aliases;
mod bodies;
pub(crate) mod members;

pub use bodies::*;
pub use members::*;
