//! People decide together: groups, decisions on many intents, standing approvals, delegations and
//! sessions. All of it needs feature level 7.

pub(crate) mod commands;
pub(crate) mod delegations;
pub(crate) mod escalation;
pub(crate) mod events;
mod grants;
pub(crate) mod groups;
pub(crate) mod keys;
pub(crate) mod kind;
pub(crate) mod many;
pub(crate) mod named;
pub(crate) mod queries;
mod record;
pub(crate) mod refusals;
pub(crate) mod roster;
pub(crate) mod rows;
pub(crate) mod sessions;
pub(crate) mod standing;
pub(crate) mod standing_use;
pub(crate) mod viewer;
