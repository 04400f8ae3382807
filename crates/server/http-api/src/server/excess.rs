//! Connections over a listener's limit: each gets one response, and is closed.
//!
//! Promise: liveness probes are answered as usual, so that a busy node is not restarted. Every
//! other request gets 503 before it is authenticated or has any effect.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::http::Method;
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::{http1, http2};
use hyper::service::{Service as _, service_fn};
use hyper_util::rt::{TokioExecutor, TokioIo};
use parking_lot::Mutex;
use platform::EXCESS_LIFETIME;
use platform::net::TcpStream;
use service::Problem;
use tls::Entrance;
use tokio::sync::Notify;
use tokio::time::Instant;

use crate::routes::table::OWN_ROUTES;
use crate::server::finish::refusing;
use crate::server::linger::lingering;
use crate::server::router::{Router, Routes};
use crate::server::state::State;

/// The shortest time between two log lines about refused connections.
const LOG_EVERY: Duration = Duration::from_secs(60);

/// The routes of an excess connection.
pub(crate) fn router(state: &State) -> Router {
    let logged_at = Mutex::new(None);
    let mut routes = Routes::new(state.meters.clone());
    for probe in OWN_ROUTES.iter().filter(|one| matches!(one.operation.path, "/livez" | "/health"))
    {
        routes = routes.route(Method::GET, probe.operation.path, probe.handler(state));
    }
    routes.fallback(refusing(move |_| refuse(&logged_at))).build()
}

fn refuse(logged_at: &Mutex<Option<Instant>>) -> Problem {
    let mut logged_at = logged_at.lock();
    if logged_at.is_none_or(|at| at.elapsed() >= LOG_EVERY) {
        *logged_at = Some(Instant::now());
        tracing::warn!(
            "connection limit reached; new clients get 503 \
             (docs/guides/operate/operations.md#open-files)"
        );
    }
    Problem::overloaded(
        "this node has reached its limit of connections; retry in a moment, or use another node",
    )
}

/// Answers the first request of a connection, and closes it.
pub(crate) async fn answer_once(
    entrance: Entrance,
    tcp: TcpStream,
    router: Router,
) -> hyper::Result<()> {
    let Some(connection) = entrance.take(tcp, EXCESS_LIFETIME).await else { return Ok(()) };
    let is_http2 = connection.is_http2;
    let (stream, service) = lingering(connection, router, tls::Peer::default());
    let stream = TokioIo::new(stream);
    if !is_http2 {
        return http1::Builder::new().keep_alive(false).serve_connection(stream, service).await;
    }
    // A client that gets GOAWAY before its first request reconnects without learning why.
    let requested = Arc::new(Notify::new());
    let notify = requested.clone();
    let service = service_fn(move |request: Request<Incoming>| {
        notify.notify_one();
        service.call(request)
    });
    let builder = http2::Builder::new(TokioExecutor::new());
    let mut connection = pin!(builder.serve_connection(stream, service));
    tokio::select! {
        biased;
        ended = &mut connection => return ended,
        () = requested.notified() => connection.as_mut().graceful_shutdown(),
    }
    connection.await
}
