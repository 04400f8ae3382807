//! The checks of `qgate doctor` that depend on a node: its address rule, its secrets, and what it
//! can reach. The node that receives the request asks every voter, and merges their results.
//!
//! Invariant: nothing is written to a target, and no OAuth token is requested. The only HTTP
//! requests are the listing of the backup's bucket, and test messages that the caller asked for.
#![forbid(unsafe_code)]

mod backup;
mod channels;
mod checks;
mod connections;
mod destinations;
mod mail;
mod node;
mod postgres;
mod secrets;
mod sinks;
mod voters;

pub use node::{NodeDoctor, Outbound};
