//! The data of rollbacks and undos: what to restore, in which order, and what became of it.
//!
//! Invariant: a record counts as restored only if its target, or the report of its rollback, says
//! so.

mod account;
mod aliases;
mod chain;
mod current;
mod hints;
mod history;
mod net;
mod results;
#[cfg(test)]
mod tests;
mod write;

pub use crate::intents::lookup_reader::{CurrentRows, RecordsToRead, TableFacts};
pub use account::listed_fields;
pub use hints::Hints;
pub use history::{History, Unrestorable};
pub use net::NetChange;
pub use results::{
    FieldResult, RecordResult, RecordState, RollbackOutcome, has_left_everything, rollback_results,
};
