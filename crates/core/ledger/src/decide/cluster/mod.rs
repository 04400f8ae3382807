//! The cluster itself: its bootstrap, its nodes, its namespaces and its restore.

pub(crate) mod bootstrap;
pub(crate) mod derived_keys;
pub(crate) mod namespaces;
pub(crate) mod nodes;
pub(crate) mod restore;
pub(crate) mod unknown_time;
