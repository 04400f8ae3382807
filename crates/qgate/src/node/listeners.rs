//! The listeners for callers: HTTP, and gRPC where the configuration has an address for it.
//!
//! Invariant: a node that has lost one of them does not continue with the other one.

use std::io;

use grpc_api::Http;
use http_api::HttpServer;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::task::JoinError;

use crate::terminal::failure::Failure;

/// Where they listen.
pub(crate) struct Listeners {
    pub(crate) http: TcpListener,
    pub(crate) grpc: Option<TcpListener>,
}

impl Listeners {
    /// Serves until the node is told to stop; requests in flight are answered first.
    ///
    /// # Errors
    /// If one of them fails.
    pub(crate) async fn serve(
        self,
        server: HttpServer,
        stopping: watch::Receiver<bool>,
    ) -> io::Result<()> {
        let Some(listener) = self.grpc else {
            return server.serve(self.http, told_to(stopping)).await;
        };
        let address = listener.local_addr().map(|address| address.to_string());
        tracing::info!(grpc = address.unwrap_or_default(), "serving gRPC");
        let behind = Http::new(server.routes(), server.intake());
        let grpc = grpc_api::serve(listener, behind, told_to(stopping.clone()));
        tokio::try_join!(server.serve(self.http, told_to(stopping)), grpc)?;
        Ok(())
    }
}

/// Resolves when the node is told to stop.
pub(crate) async fn told_to(mut stopping: watch::Receiver<bool>) {
    // An error means that the node has stopped, which is the same.
    let _ = stopping.wait_for(|stop| *stop).await;
}

/// Why a node without its listeners does not continue.
pub(crate) fn ended(ended: Result<io::Result<()>, JoinError>) -> Failure {
    let why = match ended {
        Ok(Ok(())) => "it ended by itself".to_owned(),
        Ok(Err(error)) => error.to_string(),
        Err(error) => error.to_string(),
    };
    Failure::refused(format!("a listener has failed: {why}"))
}
