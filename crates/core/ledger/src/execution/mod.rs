//! Execution of allowed intents: claims, orders, workers, circuit breakers, notifications.

pub(crate) mod breaker;
pub(crate) mod claim;
pub(crate) mod deliveries;
pub(crate) mod doubt;
pub(crate) mod early_claims;
pub(crate) mod orders;
mod start;
pub(crate) mod submit_claim;
pub(crate) mod workers;
