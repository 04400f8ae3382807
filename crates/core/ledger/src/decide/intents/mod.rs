//! The life cycle of an intent: submission, judgement, decision and expiry.

pub(crate) mod agent_scope;
pub(crate) mod approve;
mod confirm;
pub(crate) mod end;
pub(crate) mod exclusions;
pub(crate) mod expire;
pub(crate) mod expired;
mod first_head;
mod guard;
pub(crate) mod judge;
pub(crate) mod link;
pub(crate) mod revise;
pub(crate) mod submit;
pub(crate) mod submit_reply;
pub(crate) mod waiting;
