//! Durable forms and determinism.

pub(crate) mod golden;
pub(crate) mod golden_decisions;
pub(crate) mod levels;
pub(crate) mod packing;
pub(crate) mod replay;
