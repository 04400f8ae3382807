//! The log and the state on real files, and the script that compiles RocksDB.
#![cfg(test)]

mod buffer;
#[path = "../common/mod.rs"]
mod common;
mod compiler;
mod damage;
mod encrypted;
mod erasure;
mod log;
mod metrics;
mod state;
mod views;
