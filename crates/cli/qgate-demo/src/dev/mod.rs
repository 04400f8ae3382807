//! A local cluster: its nodes, keys, ports, and its stored state.

pub(crate) mod child;
pub(crate) mod cluster;
pub(crate) mod command;
mod edits;
mod folder;
pub(crate) mod keys;
pub(crate) mod policies;
pub(crate) mod ports;
pub(crate) mod state;
