//! Moves finished intents out of the ledger and back, and keeps the catalog of where they are.
//!
//! No command here writes an audit leaf or reads the bucket. Invariants:
//!
//! - An intent is wholly live or wholly archived, and it moves only after its leaves are sealed.
//! - Lists and search terms name only live intents and leaves.
//! - An intent stays live while a command that does not name it may need it; see `pins`.
//! - The rollbacks and undos of a live write are live, so that no write is restored twice.

pub(crate) mod bindings;
pub(crate) mod commands;
mod event;
mod indexes;
pub(crate) mod recall;
