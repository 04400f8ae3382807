//! A [`Log`](cluster_log::Log) in memory.
//!
//! A [`MemoryLog`] is one node's handle on rows that all nodes of its cluster share. There are no
//! elections and no majorities: the test says who leads, and a request fails at once while the
//! leader is stopped. [`contract`] checks that it otherwise behaves like the replicated log.

mod apply;
mod clock;
pub mod contract;
mod faults;
mod gate_log;
mod handle;
mod nodes;
mod pending;
mod state;
mod status;

pub use self::apply::Entry;
pub use self::handle::MemoryLog;
pub use self::state::State;
