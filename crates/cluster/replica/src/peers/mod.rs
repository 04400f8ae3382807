//! Other nodes: connections, health probes, and what is sent between them.

pub(crate) mod callers;
pub(crate) mod connections;
mod data_keys;
pub(crate) mod detours;
pub(crate) mod distance;
pub(crate) mod examine;
pub(crate) mod forward;
pub(crate) mod held;
pub(crate) mod look;
pub(crate) mod outstanding;
pub(crate) mod peer_meters;
pub(crate) mod probe;
pub(crate) mod relay;
pub(crate) mod server;
pub(crate) mod tallies;
pub(crate) mod transport;
pub(crate) mod verdict;
