//! Groups, standing approvals, delegations and identities.

pub(crate) mod commands;
pub(crate) mod events;
pub(crate) mod refusals;
pub(crate) mod rows;

pub use self::{commands::*, events::*, refusals::*, rows::*};
