//! The crate against a mock provider on loopback, which also sends what no real one would.
#![cfg(test)]

mod claims;
mod code_flow;
mod keys;
mod support;
mod tokens;
mod workloads;
