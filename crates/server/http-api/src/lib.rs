//! The HTTP server of the API and the review page. The operations themselves are in `service`.
//!
//! Invariant: nothing is decided here, and nothing is read from the ledger.

mod routes;
mod server;
mod sign_in;
mod slack;
mod ui;

use std::sync::Arc;

use gate::Gate;

pub use routes::table::operations;
pub use server::exporter::{Exporter, Sampler, Samplers};
pub use service::{Config as HttpConfig, OldCluster, Outside, TrustedProxies};
pub use tls::{Entrance, Peer};

/// The HTTP API of one node. Requests from its listener and from this process share the limits for
/// requests in flight and for buffered bodies.
#[derive(Clone)]
pub struct HttpServer(server::state::State);

impl HttpServer {
    /// The HTTP API of a gate.
    pub fn new(gate: Arc<Gate>, config: HttpConfig) -> Self {
        Self::with_outside(gate, config, Outside::default())
    }

    /// The same, with sign-in and the buttons of channels.
    pub fn with_outside(gate: Arc<Gate>, config: HttpConfig, outside: Outside) -> Self {
        let routes = operations().map(|operation| (operation.method.clone(), operation.path));
        let meters = server::meters::Meters::new(routes);
        let app = service::App::new(gate, config, outside);
        Self(server::state::State { app, meters, bodies: Arc::default() })
    }

    /// All routes, which can also be called in process.
    pub fn routes(&self) -> axum::Router {
        routes::table::router(&self.0).into_service()
    }

    /// Reads request bodies for another protocol's server, with the same checks and limits: the
    /// response to a request is its body.
    pub fn intake(&self) -> axum::Router {
        server::intake::router(&self.0).into_service()
    }

    /// Answers requests on connections over a listener's limit: liveness probes as usual, and all
    /// others with 503.
    pub fn excess(&self) -> axum::Router {
        server::excess::router(&self.0).into_service()
    }
}
