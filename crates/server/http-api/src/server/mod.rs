//! The HTTP server: connections, middleware, limits, metrics and shared state.

pub(crate) mod bodies;
pub(crate) mod body;
pub(crate) mod excess;
pub(crate) mod exporter;
pub(crate) mod finish;
pub(crate) mod intake;
pub(crate) mod linger;
pub(crate) mod meters;
pub(crate) mod page;
pub(crate) mod response;
pub(crate) mod router;
pub(crate) mod serve;
pub(crate) mod state;
