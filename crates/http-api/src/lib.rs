//! The HTTP API: parses requests, calls the gate, and returns its answers as JSON.
//!
//! Answers are the types of the `api` crate. A strict parser reads bodies, so that no field is
//! ambiguous. Every response has an `X-Request-Id`.
//! Invariant: nothing is decided here; the ledger repeats the role check of this crate, at apply or
//! at the read index.

mod admin;
mod approvals;
mod audit;
mod compat;
mod executions;
mod intents;
mod people;
mod request;
mod response;
mod routes;
mod server;
mod sign_in;
mod slack;
mod statistics;
mod ui;

use std::sync::Arc;

use gate::Gate;

pub use intents::offline::read_intent;
pub use server::exporter::{Exporter, Sampler, Samplers};
pub use server::state::{HttpConfig, Outside};
pub use tls::Entrance;

/// The HTTP API of one node. Requests from its listener and from this process share the limits for
/// requests in flight and for buffered bodies.
#[derive(Clone)]
pub struct HttpServer(server::state::App);

impl HttpServer {
    /// The HTTP API of a gate.
    pub fn new(gate: Arc<Gate>, config: HttpConfig) -> Self {
        Self::with_outside(gate, config, Outside::default())
    }

    /// The same, with sign-in and the buttons of channels.
    pub fn with_outside(gate: Arc<Gate>, config: HttpConfig, outside: Outside) -> Self {
        Self(routes::table::app(gate, config, outside))
    }

    /// All routes, which can also be called in process.
    pub fn routes(&self) -> axum::Router {
        routes::table::router(self.0.clone()).into_service()
    }

    /// Reads request bodies for another protocol's server, with the same checks and limits: the
    /// response to a request is its body.
    pub fn intake(&self) -> axum::Router {
        server::intake::router(self.0.clone()).into_service()
    }

    /// Answers requests on connections over a listener's limit: liveness probes as usual, and all
    /// others with 503.
    pub fn excess(&self) -> axum::Router {
        server::excess::router(self.0.clone()).into_service()
    }
}
