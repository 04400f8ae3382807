//! The life of intents: facts, submits, previews, rollbacks and long polls.

pub(crate) mod approvers;
pub(crate) mod attempts;
pub(crate) mod batch;
pub(crate) mod candidate;
pub(crate) mod describe;
pub(crate) mod engines;
pub(crate) mod equals;
pub(crate) mod guarded_rollback;
pub(crate) mod holdups;
pub(crate) mod labels;
pub(crate) mod lookup_reader;
pub(crate) mod lookups;
pub(crate) mod newest_held;
pub(crate) mod open_intent;
pub(crate) mod previews;
pub(crate) mod retries;
pub(crate) mod retry_schedule;
pub(crate) mod revise;
pub(crate) mod rollback;
mod rows_in_payload;
pub(crate) mod sameness;
pub(crate) mod stored;
pub(crate) mod submit;
pub(crate) mod sweep;
pub(crate) mod waiters;
pub(crate) mod waiting;
pub(crate) mod watch;
