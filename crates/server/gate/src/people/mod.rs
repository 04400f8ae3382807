//! Callers and approvers: authentication, sessions, who may approve, the queue of held intents, and
//! the ways to decide them.

pub(crate) mod access;
pub(crate) mod accounts;
pub(crate) mod amounts;
pub(crate) mod approver;
pub(crate) mod caller;
pub(crate) mod callers;
pub(crate) mod count;
pub(crate) mod decisions;
pub(crate) mod delegates;
pub(crate) mod directory;
mod electorate;
pub(crate) mod grants;
mod key_holders;
pub(crate) mod kind_changes;
pub(crate) mod links;
pub(crate) mod nominees;
pub(crate) mod nonces;
pub(crate) mod outdated;
pub(crate) mod persons;
pub(crate) mod proposed_refusals;
pub(crate) mod queue;
pub(crate) mod refused_actions;
pub(crate) mod sessions;
pub(crate) mod shortages;
pub(crate) mod summary;
pub(crate) mod withheld;
