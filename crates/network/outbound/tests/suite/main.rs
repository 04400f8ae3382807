//! The HTTP client and access tokens, against servers on loopback.
#![cfg(test)]

mod client;
mod proxy;
mod rotation;
mod tokens;

/// Every time-out that a test does not check.
const DEADLINE: std::time::Duration = std::time::Duration::from_secs(120);
