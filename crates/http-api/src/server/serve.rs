//! The HTTP server: accepts connections, and drains them on shutdown.
//!
//! Invariant: every connection is a task that this function joins or, at its deadline, aborts.

use std::sync::Arc;
use std::time::Duration;

use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::GracefulShutdown;
use platform::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;
use types::limits::{CONNECTIONS_MAX, DRAIN_MS_MAX, HEAD_WAIT_MS_MAX};

use crate::HttpServer;
use crate::server::linger::{Lingering, TrackedService, lingering};
use crate::server::turns::Turns;

/// Back-off after a failed accept, for example when no file descriptors are left.
const ACCEPT_REST: Duration = Duration::from_millis(50);

impl HttpServer {
    /// Serves until `shutdown` resolves, then drains requests within the deadline.
    ///
    /// # Errors
    /// None today: a failed accept is logged and retried.
    pub async fn serve(
        self,
        listener: TcpListener,
        shutdown: impl Future<Output = ()> + Send + 'static,
    ) -> std::io::Result<()> {
        connections(listener, self.routes(), shutdown, || self.0.stop()).await;
        Ok(())
    }
}

/// Serves one router on one listener; `stop` is called when no more connections are accepted.
pub(crate) async fn connections(
    listener: TcpListener,
    router: axum::Router,
    shutdown: impl Future<Output = ()> + Send + 'static,
    stop: impl FnOnce(),
) {
    let graceful = GracefulShutdown::new();
    let places = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let turns = Turns::new();
    let mut connections = JoinSet::new();
    tokio::pin!(shutdown);
    loop {
        let next = async {
            // The semaphore is never closed, so this cannot fail.
            let place = places.clone().acquire_owned().await.map_err(std::io::Error::other)?;
            let (stream, _) = listener.accept().await?;
            Ok::<_, std::io::Error>((stream, place))
        };
        let accepted = tokio::select! {
            () = &mut shutdown => break,
            accepted = next => accepted,
        };
        let (stream, place) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection");
                tokio::time::sleep(ACCEPT_REST).await;
                continue;
            }
        };
        let connection = turns.serve(graceful.watch(connect(stream, router.clone())));
        connections.spawn(async move {
            if let Err(error) = connection.await {
                tracing::debug!(%error, "a connection failed");
            }
            drop(place);
        });
        while connections.try_join_next().is_some() {}
    }
    drop(listener);
    stop();
    drain(graceful, connections).await;
}

fn connect(
    stream: TcpStream,
    router: axum::Router,
) -> http1::Connection<TokioIo<Lingering<TcpStream>>, TrackedService> {
    if let Err(error) = stream.set_nodelay(true) {
        tracing::debug!(%error, "cannot set TCP_NODELAY");
    }
    let (stream, answering) = lingering(stream, router);
    http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(Duration::from_millis(HEAD_WAIT_MS_MAX))
        .serve_connection(TokioIo::new(stream), answering)
}

async fn drain(graceful: GracefulShutdown, mut connections: JoinSet<()>) {
    let ended = tokio::time::timeout(Duration::from_millis(DRAIN_MS_MAX), async {
        graceful.shutdown().await;
        while connections.join_next().await.is_some() {}
    });
    if ended.await.is_err() {
        tracing::warn!(open = connections.len(), "drain deadline exceeded; closing connections");
    }
    connections.shutdown().await;
}
