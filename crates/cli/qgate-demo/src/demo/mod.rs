//! `qgate demo`: four incidents on a real gate, against real targets on this machine.
//!
//! Promise: every number that is shown was counted at a target or answered by the gate in this run;
//! the expected numbers are in the story. Invariant: only loopback is reached.

pub(crate) mod cast;
pub(crate) mod command;
pub(crate) mod contrast;
pub(crate) mod fixtures;
pub(crate) mod report;
pub(crate) mod salesforce;
pub(crate) mod server;
pub(crate) mod story;
pub(crate) mod targets;
pub(crate) mod trail;
pub(crate) mod undo;
