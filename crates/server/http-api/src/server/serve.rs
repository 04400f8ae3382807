//! The HTTP server: accepts connections, and drains them on shutdown.
//!
//! Invariant: every connection is a task that this function joins or, at its deadline, aborts.

use std::pin::pin;
use std::time::Duration;

use futures::future::BoxFuture;
use hyper::server::conn::{http1, http2};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::graceful::{GracefulShutdown, Watcher};
use platform::net::{TcpListener, TcpStream};
use platform::{EXCESS_LIFETIME, LimitedListener, OpenFiles};
use tls::Entrance;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;
use types::limits::{CONNECTIONS_MAX, DRAIN_MS_MAX, GRPC_STREAMS_MAX, HEAD_WAIT_MS_MAX};

use crate::HttpServer;
use crate::routes::table;
use crate::server::excess;
use crate::server::linger::lingering;
use crate::server::router::Router;

/// Back-off after a failed accept, for example when no file descriptors are left.
const ACCEPT_REST: Duration = Duration::from_millis(50);
/// Interval of HTTP/2 keep-alive pings.
const PING_EVERY: Duration = Duration::from_secs(30);
/// An HTTP/2 connection without a new request gets GOAWAY after once to twice this time.
const IDLE: Duration = Duration::from_secs(120);

impl HttpServer {
    /// Serves until `shutdown` resolves, then drains requests within the deadline.
    ///
    /// # Errors
    /// None today: a failed accept is logged and retried.
    pub async fn serve(
        self,
        listener: TcpListener,
        entrance: Entrance,
        shutdown: impl Future<Output = ()> + Send + 'static,
    ) -> std::io::Result<()> {
        let limit = OpenFiles::current().client_connections.min(CONNECTIONS_MAX);
        let listener = LimitedListener::new(listener, limit);
        let routers = Routers { regular: table::router(&self.0), excess: excess::router(&self.0) };
        connections(listener, entrance, routers, Box::pin(shutdown), &|| self.0.app.stop()).await;
        Ok(())
    }
}

/// What answers the requests of a listener.
pub(crate) struct Routers {
    pub(crate) regular: Router,
    /// For connections over the listener's limit.
    pub(crate) excess: Router,
}

/// Serves one listener; `stop` is called when no more connections are accepted.
///
/// The future is boxed so that hyper's servers are compiled once, here, and not in each caller.
pub(crate) fn connections<'a>(
    listener: LimitedListener,
    entrance: Entrance,
    routers: Routers,
    shutdown: BoxFuture<'a, ()>,
    stop: &'a (dyn Fn() + Sync),
) -> BoxFuture<'a, ()> {
    Box::pin(accept_connections(listener, entrance, routers, shutdown, stop))
}

async fn accept_connections(
    listener: LimitedListener,
    entrance: Entrance,
    routers: Routers,
    mut shutdown: BoxFuture<'_, ()>,
    stop: &(dyn Fn() + Sync),
) {
    let graceful = GracefulShutdown::new();
    let closing = watch::Sender::new(());
    let mut connections = JoinSet::new();
    loop {
        let accepted = tokio::select! {
            () = &mut shutdown => break,
            accepted = listener.accept() => accepted,
        };
        let (stream, slot) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection");
                tokio::time::sleep(ACCEPT_REST).await;
                continue;
            }
        };
        while connections.try_join_next().is_some() {}
        if slot.is_excess() {
            let answer = excess::answer_once(entrance.clone(), stream, routers.excess.clone());
            connections.spawn(async move {
                _ = timeout(EXCESS_LIFETIME, answer).await;
                drop(slot);
            });
            continue;
        }
        let served = Served { entrance: entrance.clone(), router: routers.regular.clone() };
        let connection = served.serve(stream, graceful.watcher(), closing.subscribe());
        connections.spawn(async move {
            if let Err(error) = connection.await {
                tracing::debug!(%error, "a connection failed");
            }
            drop(slot);
        });
    }
    drop((listener, closing));
    stop();
    drain(graceful, connections).await;
}

/// What a connection is served with.
struct Served {
    entrance: Entrance,
    router: Router,
}

impl Served {
    /// A connection that has sent no request yet is dropped when `closing` ends.
    async fn serve(
        self,
        tcp: TcpStream,
        watcher: Watcher,
        mut closing: watch::Receiver<()>,
    ) -> hyper::Result<()> {
        let head_wait = Duration::from_millis(HEAD_WAIT_MS_MAX);
        let taken = tokio::select! {
            biased;
            taken = self.entrance.take(tcp, head_wait) => taken,
            _ = closing.changed() => None,
        };
        let Some(connection) = taken else { return Ok(()) };
        let (is_http2, peer) = (connection.is_http2, connection.peer.clone());
        let (stream, service) = lingering(connection, self.router, peer);
        let stream = TokioIo::new(stream);
        if is_http2 {
            let mut builder = http2::Builder::new(TokioExecutor::new());
            builder
                .timer(TokioTimer::new())
                .keep_alive_interval(PING_EVERY)
                .max_concurrent_streams(GRPC_STREAMS_MAX);
            let idle = service.idle_for(IDLE);
            let mut connection = pin!(builder.serve_connection(stream, service));
            tokio::select! {
                ended = &mut connection => return ended,
                () = idle => {}
                _ = closing.changed() => {}
            }
            connection.as_mut().graceful_shutdown();
            return connection.await;
        }
        let mut builder = http1::Builder::new();
        builder.timer(TokioTimer::new()).header_read_timeout(head_wait);
        watcher.watch(builder.serve_connection(stream, service)).await
    }
}

async fn drain(graceful: GracefulShutdown, mut connections: JoinSet<()>) {
    let ended = timeout(Duration::from_millis(DRAIN_MS_MAX), async {
        graceful.shutdown().await;
        while connections.join_next().await.is_some() {}
    });
    if ended.await.is_err() {
        tracing::warn!(open = connections.len(), "drain deadline exceeded; closing connections");
    }
    connections.shutdown().await;
}
