//! The listeners for callers: HTTP, and gRPC where the configuration has an address for it.
//!
//! Invariant: a node that has lost one of them does not continue with the other one.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use grpc_api::Http;
use http_api::HttpServer;
use qgate_terminal::failure::Failure;
use tls::Entrance;
use tokio::net::TcpListener;
use tokio::task::{JoinError, JoinSet};
use tokio::time::{Instant, sleep};

use crate::config;

/// The name of this module in log lines and filters.
const LOG_TARGET: &str = "qgate::node::listeners";

/// How often certificate and key files are checked for changes.
pub(crate) const RELOAD_EVERY: Duration = Duration::from_secs(1);
/// How long a port that is in use is tried again, and how often.
pub const BIND_WITHIN: Duration = Duration::from_secs(2);
const BIND_EVERY: Duration = Duration::from_millis(50);

/// Where they listen.
pub(crate) struct Listeners {
    pub(crate) http: Listener,
    pub(crate) grpc: Option<Listener>,
}

/// A bound port for callers.
pub(crate) struct Listener {
    pub(crate) socket: TcpListener,
    pub(crate) entrance: Entrance,
    /// Reloads its certificate until it is dropped.
    pub(crate) reloading: JoinSet<()>,
}

impl Listener {
    /// Reads the certificate, and binds the port.
    ///
    /// # Errors
    /// If one of them cannot be used.
    pub(crate) async fn open(name: &'static str, config: &config::Http) -> Result<Self, Failure> {
        let mut reloading = JoinSet::new();
        let entrance = match config.certificate(name)? {
            Some(tls) => {
                reloading.spawn(tls.watch(RELOAD_EVERY));
                reloading.spawn(report_expiry(name, tls.clone()));
                Entrance::tls(name, tls)
            }
            None if name == "grpc" || config.listen.ip().is_loopback() => Entrance::plain(name),
            // A proxy in front must not be bypassed by a protocol that it does not inspect.
            None => Entrance::http1(name),
        };
        Ok(Self { socket: bind(name, config.listen).await?, entrance, reloading })
    }
}

/// Keeps the time that a certificate has left in the metrics.
async fn report_expiry(name: &'static str, tls: Arc<tls::ListenerTls>) {
    loop {
        let (ends, now) = (Duration::from_secs(tls.expires_at()), gate::ids::unix_ms());
        let left = ends.as_secs_f64() - Duration::from_millis(now).as_secs_f64();
        telemetry::CERTIFICATE_EXPIRY_SECONDS.passing_gauge(&[name.to_owned()]).set(left);
        sleep(RELOAD_EVERY).await;
    }
}

/// Binds a port before the disk is touched. A process that has just died may hold it for a moment.
pub(crate) async fn bind(name: &str, address: SocketAddr) -> Result<TcpListener, Failure> {
    let ends = Instant::now() + BIND_WITHIN;
    let mut is_first = true;
    loop {
        match TcpListener::bind(address).await {
            Ok(socket) => return Ok(socket),
            Err(error) if error.kind() == io::ErrorKind::AddrInUse && Instant::now() < ends => {
                if std::mem::take(&mut is_first) {
                    tracing::warn!(
                        target: LOG_TARGET,
                        listener = name, %address, "port in use; retrying for 2 s"
                    );
                }
                sleep(BIND_EVERY).await;
            }
            Err(error) => {
                return Err(Failure::refused(format!(
                    "{name} cannot listen on {address}: {error}"
                ))
                .next(format!("stop what listens there, or set another {name}.listen")));
            }
        }
    }
}

impl Listeners {
    /// Serves until the node is told to stop; requests in flight are answered first.
    ///
    /// # Errors
    /// If one of them fails.
    pub(crate) async fn serve(
        self,
        server: HttpServer,
        stopping: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<()> {
        let stopping = stopping.shared();
        let http = server.clone().serve(self.http.socket, self.http.entrance, stopping.clone());
        let Some(listener) = self.grpc else { return http.await };
        let address = listener.socket.local_addr().map(|address| address.to_string());
        tracing::info!(target: LOG_TARGET, grpc = address.unwrap_or_default(), "serving gRPC");
        let behind = Http::new(server.routes(), server.intake(), server.excess());
        let grpc = grpc_api::serve(listener.socket, listener.entrance, behind, Box::pin(stopping));
        tokio::try_join!(http, grpc)?;
        Ok(())
    }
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
