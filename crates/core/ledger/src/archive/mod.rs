//! Moves finished intents out of the ledger and back, and keeps the catalog of where they are.
//!
//! No command here writes an audit leaf or reads the bucket. Invariants:
//!
//! - An intent is wholly live or wholly archived, and it moves only after its leaves are sealed.
//! - Lists and search terms name only live intents and leaves.
//! - An intent stays live while a command that does not name it may need it; see `pins`.
//! - The rollbacks and undos of a live write are live, so that no write is restored twice.

mod bindings;
mod bundle;
pub(crate) mod catalog;
mod collect;
mod commands;
mod event;
pub(crate) mod forms;
mod indexes;
mod pins;
mod recall;
mod scans;
pub(crate) mod sorted_rows;
pub(crate) mod tables;

pub(crate) use bindings::mark_accepted;
pub use bundle::{digest, prune_at};
pub use catalog::{
    ObjectCursor, audit_segment, audit_segments, intent_segment, intent_segment_before,
    intent_segments, last_intent_segment, may_be_archived, order_segments, order_slot, retired,
    stale, state,
};
pub use collect::{movable, next_range};
pub use commands::SEAL_ALIGNMENT;
pub(crate) use commands::{can_stay_in_log, run};
pub use forms::{
    ArchiveCommand, ArchiveEvent, ArchiveState, AuditSegment, Bundle, IntentSegment, ObjectRef,
    Rows,
};
pub use recall::recalls;
pub use tables::{Owner, owner};
