//! The simulated database compared with RocksDB itself. Its tests are in the crate and run here,
//! because only this way they share the compiled dependencies of the simulator.
#![allow(dead_code, unreachable_pub, unused_imports, reason = "the rest of the crate is not here")]

#[path = "../src"]
mod parts {
    pub(crate) mod engine;
    pub(crate) mod error;
}

use parts::{engine, error};
