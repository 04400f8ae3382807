//! Durable forms and determinism.

mod added_fields;
pub(crate) mod golden;
pub(crate) mod golden_decisions;
mod golden_previews;
pub(crate) mod levels;
pub(crate) mod packing;
pub(crate) mod replay;
mod undo;
