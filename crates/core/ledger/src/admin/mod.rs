//! Principals, policies, settings, freezes, and the cluster itself.

pub(crate) mod agents;
pub(crate) mod bootstrap;
pub(crate) mod cluster;
pub(crate) mod derived_keys;
pub(crate) mod freeze;
pub(crate) mod namespaces;
pub(crate) mod policies;
pub(crate) mod restore;
pub(crate) mod settings;
pub(crate) mod unknown_time;
