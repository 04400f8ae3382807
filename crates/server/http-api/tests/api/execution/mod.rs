//! Orders, workers and webhooks.

pub(crate) mod orders;
pub(crate) mod submit_claims;
mod undos;
pub(crate) mod webhooks;
pub(crate) mod workers;
