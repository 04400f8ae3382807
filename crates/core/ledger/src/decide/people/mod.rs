//! People decide together: groups, decisions on many intents, standing approvals, delegations and
//! sessions. All of it needs feature level 7.

pub(crate) mod announcements;
pub(crate) mod delegations;
pub(crate) mod escalation;
mod grants;
pub(crate) mod groups;
pub(crate) mod kind;
pub(crate) mod many;
pub(crate) mod sessions;
pub(crate) mod standing;
pub(crate) mod standing_use;
