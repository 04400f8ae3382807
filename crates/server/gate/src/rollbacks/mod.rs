//! The data of rollbacks and undos: what to restore, in which order, and what became of it.
//!
//! Invariant: a record counts as restored only if its target, or the report of its rollback, says
//! so.

mod account;
mod aliases;
mod chain;
mod current;
mod edit;
mod effect;
mod hints;
mod history;
mod keys;
mod later;
mod merging;
mod net;
mod order;
mod place;
mod report;
mod results;
#[cfg(test)]
mod tests;
mod timeline;
mod unconfirmed;
mod write;

pub use crate::intents::lookup_reader::{CurrentRows, RecordsToRead, TableFacts, TableKey};
pub(crate) use account::id_text;
pub use effect::{effect_summary, statement_rows};
pub use hints::{Hints, Reaction, is_blank, is_respelled, looks_renewed};
pub use history::History;
pub(crate) use history::Turn;
pub(crate) use order::Batch;
pub use place::{StatementTable, StoredTable};
pub use report::{FieldList, FieldOfRecord, RecordValues, WriteReport};
pub use results::{
    Fate, FieldResult, RecordResult, RecordState, RollbackOutcome, has_left_everything,
    rollback_results,
};
pub use timeline::NetChange;
pub use write::Unrestorable;
