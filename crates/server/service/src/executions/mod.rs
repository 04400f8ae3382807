//! Execution orders, for agents and for workers.

pub(crate) mod orders;
pub(crate) mod submit_claim;
mod target_key;
pub(crate) mod work;
pub(crate) mod workers;
