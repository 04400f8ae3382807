//! Principals, policies, settings, freezes and the cluster.

pub(crate) mod agents;
pub(crate) mod clocks;
pub(crate) mod cluster;
pub(crate) mod freezes;
pub(crate) mod history;
pub(crate) mod levels;
pub(crate) mod policies;
pub(crate) mod quotas;
pub(crate) mod settings;
pub(crate) mod sinks;
pub(crate) mod trials;
pub(crate) mod unknown_names;
