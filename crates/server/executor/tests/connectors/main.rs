//! Every connector against real conversations on loopback.
#![cfg(test)]

mod examples;
mod http;
mod lookups;
mod postgres;
mod relay;
mod rest;
mod smtp;

/// Every time-out that a test does not check: the longest that a destination may have.
const TIMEOUT_MS: u32 = types::limits::CONNECTOR_TIMEOUT_MS_MAX;
/// The same for the waits of the tests themselves.
const DEADLINE: std::time::Duration = std::time::Duration::from_millis(TIMEOUT_MS as u64);

/// Those of a destination with the default `concurrency`.
static SLOTS: std::sync::LazyLock<executor::Slots> = std::sync::LazyLock::new(|| {
    executor::Slots::new(types::limits::DESTINATION_CONCURRENCY_DEFAULT)
});
