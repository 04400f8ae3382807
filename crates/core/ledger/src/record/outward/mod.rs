//! Recording destinations, channels, circuit breakers and notifications.

pub(crate) mod deliveries;
mod settings;
