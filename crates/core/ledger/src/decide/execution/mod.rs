//! Execution of allowed intents: claims, orders, workers and circuit breakers.

pub(crate) mod breaker;
pub(crate) mod claim;
pub(crate) mod doubt;
pub(crate) mod orders;
pub(crate) mod paused;
mod repeat;
mod start;
pub(crate) mod submit_claim;
pub(crate) mod workers;
