//! What the executor and workers may do next, and what holds an intent up.

pub(crate) mod claims;
pub(crate) mod holdups;
pub(crate) mod paused;
pub(crate) mod pending;
pub(crate) mod workers;
