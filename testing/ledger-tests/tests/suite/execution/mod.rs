//! Claims, orders, workers and notifications.

pub(crate) mod breakers;
pub(crate) mod cost;
pub(crate) mod deliveries;
pub(crate) mod early_claims;
pub(crate) mod executor;
pub(crate) mod guarded_rollbacks;
pub(crate) mod ordering;
pub(crate) mod orders;
pub(crate) mod repeats;
pub(crate) mod reports;
pub(crate) mod secrets;
pub(crate) mod workers;
