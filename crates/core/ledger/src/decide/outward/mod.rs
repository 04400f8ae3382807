//! Destinations, channels, sinks and notifications.

pub(crate) mod deliveries;
pub(crate) mod settings;
