//! Principals, settings, freezes and the cluster.

mod derived_keys;
pub(crate) mod freezes;
pub(crate) mod namespaces;
pub(crate) mod nodes;
pub(crate) mod precaution;
pub(crate) mod principals;
pub(crate) mod quotas;
pub(crate) mod restore;
pub(crate) mod settings;
