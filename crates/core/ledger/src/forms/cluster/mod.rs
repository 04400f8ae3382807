//! The cluster's nodes, its namespaces, and its restore.

pub(crate) mod namespaces;
pub(crate) mod nodes;
pub(crate) mod restore;

pub use self::{namespaces::*, nodes::*, restore::*};
