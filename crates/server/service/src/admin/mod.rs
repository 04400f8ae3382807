//! Administration: principals, policies, settings, freezes, the cluster.

pub(crate) mod agents;
pub(crate) mod backtest;
pub(crate) mod cluster;
pub(crate) mod cluster_changes;
pub(crate) mod configuration;
pub(crate) mod deliveries;
pub(crate) mod doctor;
pub(crate) mod freezes;
pub(crate) mod namespaces;
mod paused;
pub(crate) mod policies;
pub(crate) mod policy_changes;
pub(crate) mod quotas;
pub(crate) mod setting_changes;
pub(crate) mod setting_view;
pub(crate) mod settings;
pub(crate) mod sinks;
pub(crate) mod take_over;
