//! Snapshots and backups: made, sent and received.

pub(crate) mod back_up;
mod compaction;
pub(crate) mod erasure;
pub(crate) mod receive;
pub(crate) mod send;
pub(crate) mod upkeep;
