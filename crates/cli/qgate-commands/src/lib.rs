//! The commands of `qgate` that need no node in their own process, one module each.
//!
//! Invariant: nothing here depends on Raft or RocksDB.
#![forbid(unsafe_code)]

mod agent;
mod apply;
mod audit;
mod bench;
mod budget;
mod channel;
mod cluster;
mod command;
mod common;
mod completion;
mod context;
mod destination;
mod doctor;
mod duration;
mod execution;
mod freeze;
mod health;
mod hook;
mod http_proxy;
mod intent;
mod legal_hold;
mod mcp;
mod namespace;
mod people;
mod policy;
mod quota;
#[cfg(test)]
mod samples;
mod selection;
mod setting;
mod setting_dry_run;
mod sink;
mod undo;
mod verify;
mod whoami;
mod witness;

pub use crate::apply::{ApplyOptions, Folder, apply_folder};
pub use crate::command::{ClientCommand, Program};
pub use crate::policy::sources::{Sources, shown};
pub use crate::policy::{apply_set, checked};
pub use crate::witness::{WitnessArgs, witness};
