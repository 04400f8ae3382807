//! Deciding together: the queue of held intents by kind, decisions on many of them, groups,
//! standing approvals and delegations.

pub(crate) mod decisions;
pub(crate) mod delegations;
pub(crate) mod directory;
pub(crate) mod grants;
pub(crate) mod groups;
pub(crate) mod named;
pub(crate) mod nodes;
pub(crate) mod progress;
pub(crate) mod queue;
mod queue_amounts;
mod queue_order;
mod queue_view;
pub(crate) mod standing;
