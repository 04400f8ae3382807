//! What admins and operators change.

pub(crate) mod administer;
pub(crate) mod checks;
pub(crate) mod cluster;
pub(crate) mod configuration;
pub(crate) mod freezes;
mod history;
pub(crate) mod known_resources;
pub(crate) mod recovery;
mod redeclared;
mod restrictions;
pub(crate) mod rule_reads;
pub(crate) mod settings;
mod upgrade;
pub(crate) mod warnings;
