//! The crate against a mock provider on loopback, which also sends what no real one would.
#![cfg(test)]

mod claims;
mod code_flow;
#[path = "../../../../../tests/support/http.rs"]
mod http;
mod keys;
mod support;
mod tokens;
mod workloads;
