//! Intents: submits, reads, lists, diffs and simulation.

pub(crate) mod batch;
pub(crate) mod budgets;
pub(crate) mod call_keys;
pub(crate) mod changes;
mod decided_by;
pub(crate) mod decision;
pub(crate) mod detail;
pub(crate) mod diff;
mod ended;
pub(crate) mod equals;
pub(crate) mod feed;
pub(crate) mod grounds;
pub(crate) mod listing;
pub(crate) mod offline;
pub(crate) mod payload_changes;
pub(crate) mod read;
pub(crate) mod rejections;
mod restricted;
mod rollback_result;
pub(crate) mod simulate;
pub(crate) mod status;
pub(crate) mod submit;
pub(crate) mod submitted;
mod told;
pub(crate) mod undo;
pub(crate) mod view;
pub(crate) mod waiting;
