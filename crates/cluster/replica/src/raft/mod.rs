//! The interfaces that openraft needs: log, state machine, and calls to other nodes.

pub(crate) mod ahead;
pub(crate) mod apply;
pub(crate) mod codec;
pub(crate) mod convert;
pub(crate) mod log_store;
pub(crate) mod network;
pub(crate) mod pacing;
pub(crate) mod responder;
pub(crate) mod state_machine;
pub(crate) mod types;

pub use crate::raft::types::{NodeAddress, TypeConfig};
