//! Accepts connections, up to a limit.
//!
//! Invariant: a connection without an HTTP/2 preface is closed after a time-out; the others are
//! checked by the server's keep-alive.

use std::convert::Infallible;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::{Stream, StreamExt as _, stream};
use hyper::Request;
use hyper::body::Incoming;
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use platform::{ConnectionSlot, EXCESS_LIFETIME, LimitedListener, OpenFiles};
use tls::{Connection, Entrance, Peer};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};
use tonic::body::Body;
use tonic::transport::server::Connected;
use types::limits::{CONNECTIONS_MAX, HEAD_WAIT_MS_MAX};

use crate::http::Http;

/// Back-off after a failed accept, for example when no file descriptors are left.
const ACCEPT_REST: Duration = Duration::from_millis(50);

/// Accepts connections, and refuses the calls of those over the limit. A slow handshake delays no
/// other.
pub(crate) fn arrivals(
    listener: TcpListener,
    entrance: Entrance,
    http: Http,
) -> impl Stream<Item = io::Result<Arrived>> {
    let limit = OpenFiles::current().client_connections.min(CONNECTIONS_MAX);
    let accepted = stream::unfold(LimitedListener::new(listener, limit), |listener| async move {
        let accepted = loop {
            match listener.accept().await {
                Ok(accepted) => break accepted,
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a gRPC connection");
                    sleep(ACCEPT_REST).await;
                }
            }
        };
        Some((accepted, listener))
    });
    let take = move |(tcp, slot): (TcpStream, ConnectionSlot)| {
        let (entrance, http) = (entrance.clone(), http.clone());
        async move {
            if slot.is_excess() {
                _ = timeout(EXCESS_LIFETIME, refuse(entrance, tcp, http)).await;
                drop(slot);
                return None;
            }
            let stream = entrance.take(tcp, Duration::from_millis(HEAD_WAIT_MS_MAX)).await?;
            stream.is_http2.then_some(Ok(Arrived { stream, _slot: slot }))
        }
    };
    // The listener limits how many there are.
    accepted.map(take).buffer_unordered(usize::MAX).filter_map(std::future::ready)
}

/// Answers the first calls of a connection with `UNAVAILABLE`, and closes it.
async fn refuse(entrance: Entrance, tcp: TcpStream, http: Http) -> hyper::Result<()> {
    let Some(stream) = entrance.take(tcp, EXCESS_LIFETIME).await else { return Ok(()) };
    // A client that gets GOAWAY before its first call reconnects without learning why.
    let called = Arc::new(Notify::new());
    let notify = called.clone();
    let service = service_fn(move |_: Request<Incoming>| {
        notify.notify_one();
        let http = http.clone();
        async move { Ok::<_, Infallible>(http.refuse_excess().await.into_http::<Body>()) }
    });
    let builder = http2::Builder::new(TokioExecutor::new());
    let mut connection = pin!(builder.serve_connection(TokioIo::new(stream), service));
    tokio::select! {
        biased;
        ended = &mut connection => return ended,
        () = called.notified() => connection.as_mut().graceful_shutdown(),
    }
    connection.await
}

/// A connection with its slot.
pub(crate) struct Arrived {
    stream: Connection,
    _slot: ConnectionSlot,
}

impl Connected for Arrived {
    type ConnectInfo = Peer;

    fn connect_info(&self) -> Peer {
        self.stream.peer.clone()
    }
}

impl AsyncRead for Arrived {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for Arrived {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.get_mut().stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.get_mut().stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_shutdown(context)
    }
}
