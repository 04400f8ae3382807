//! The HTTP client and access tokens, against servers on loopback.
#![cfg(test)]

#[path = "../../../../../tests/support/authorization.rs"]
mod authorization;
mod client;
#[path = "../../../../../tests/support/http.rs"]
mod http;
mod proxy;
mod rotation;
mod tokens;

/// Every time-out that a test does not check.
const DEADLINE: std::time::Duration = std::time::Duration::from_secs(120);
