//! Upgrades from the released build: both real binaries in one cluster, and data that it wrote.
#![cfg(test)]

mod buckets;
mod commands;
mod declarations;
mod dev;
mod encryption;
mod mixed;
mod replaced;
mod rolling;
mod samples;
mod snapshots;
#[path = "../support/mod.rs"]
mod support;
mod undo;
