//! The gRPC server, with graceful shutdown.
//!
//! Promise: accepted calls are answered if they end within the drain deadline; streams end with
//! those of the HTTP API, and an error that says to continue on another node.

use std::io;
use std::time::Duration;

use futures::future::BoxFuture;
use proto::gate::audit_server::AuditServer;
use proto::gate::intents_server::IntentsServer;
use proto::health::health_check_response::ServingStatus;
use proto::health::health_server::HealthServer;
use tokio::net::TcpListener;
use tokio::sync::{oneshot, watch};
use tonic::transport::Server;
use types::limits::{BODY_BYTES_MAX, DRAIN_MS_MAX, GRPC_STREAMS_MAX};

use crate::arrivals::arrivals;
use crate::audit::AuditService;
use crate::health::{HealthService, keep_checking};
use crate::http::Http;
use crate::intake::Intake;
use crate::intents::IntentsService;

/// Interval of HTTP/2 keep-alive pings.
const ALIVE_EVERY: Duration = Duration::from_secs(30);
/// Time-out of a ping.
const SILENCE_MAX: Duration = Duration::from_secs(20);
/// Watches get `NOT_SERVING` before GOAWAY, at which some clients stop reading.
const TELL_WATCHES: Duration = Duration::from_millis(250);

/// Serves until `shutdown` resolves, then drains calls within the deadline.
///
/// # Errors
/// If the server fails.
pub fn serve(
    listener: TcpListener,
    entrance: tls::Entrance,
    http: Http,
    shutdown: BoxFuture<'static, ()>,
) -> BoxFuture<'static, io::Result<()>> {
    Box::pin(serve_until_shutdown(listener, entrance, http, shutdown))
}

async fn serve_until_shutdown(
    listener: TcpListener,
    entrance: tls::Entrance,
    http: Http,
    shutdown: BoxFuture<'static, ()>,
) -> io::Result<()> {
    let (stop, stopped) = oneshot::channel();
    let (checks, status) = watch::channel(ServingStatus::Unknown);
    let checking = http.clone();
    let told = async move {
        tokio::select! {
            () = shutdown => {}
            () = keep_checking(checking, &checks) => {}
        }
        let is_watched = checks.receiver_count() > 1;
        drop(checks);
        if is_watched {
            tokio::time::sleep(TELL_WATCHES).await;
        }
        // The receiver is gone if the server has ended already.
        let _ = stop.send(());
    };
    let intents = IntentsServer::new(IntentsService(http.clone()));
    let served = Server::builder()
        .http2_keepalive_interval(Some(ALIVE_EVERY))
        .http2_keepalive_timeout(Some(SILENCE_MAX))
        .max_concurrent_streams(GRPC_STREAMS_MAX)
        .layer(Intake(http.clone()))
        .add_service(intents.max_decoding_message_size(BODY_BYTES_MAX))
        .add_service(AuditServer::new(AuditService(http.clone())))
        .add_service(HealthServer::new(HealthService { http: http.clone(), status }))
        .serve_with_incoming_shutdown(arrivals(listener, entrance, http), told);
    let drained = async {
        if stopped.await.is_err() {
            // The server ended without a stop signal; the other branch returns its error.
            std::future::pending::<()>().await;
        }
        tokio::time::sleep(Duration::from_millis(DRAIN_MS_MAX)).await;
    };
    tokio::select! {
        served = served => served.map_err(io::Error::other),
        () = drained => {
            tracing::warn!("drain deadline exceeded; gRPC connections were still open");
            Ok(())
        }
    }
}
