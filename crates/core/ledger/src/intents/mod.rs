//! The life cycle of an intent: submission, judgement, preview, decision, expiry, rollback.

pub(crate) mod agent_scope;
pub(crate) mod approve;
mod confirm;
pub(crate) mod end;
pub(crate) mod exclusions;
pub(crate) mod expire;
pub(crate) mod expired;
mod first_head;
pub(crate) mod guard;
pub(crate) mod guarded_rollback;
pub(crate) mod invalid_statement;
pub(crate) mod involved;
pub(crate) mod judge;
pub(crate) mod link;
pub(crate) mod origin;
pub(crate) mod preview;
pub(crate) mod revise;
pub(crate) mod rollback;
pub(crate) mod submit;
pub(crate) mod submit_reply;
pub(crate) mod turn;
