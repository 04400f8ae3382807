//! Accepts connections, up to a limit.
//!
//! Invariant: a connection without an HTTP/2 preface is closed after a time-out; the others are
//! checked by the server's keep-alive.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::{Stream, StreamExt as _, stream};
use tls::{ClientName, Connection, Entrance};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::sleep;
use tonic::transport::server::Connected;
use types::limits::{CONNECTIONS_MAX, HEAD_WAIT_MS_MAX};

/// Back-off after a failed accept, for example when no file descriptors are left.
const ACCEPT_REST: Duration = Duration::from_millis(50);

/// Accepts connections up to the limit; a slow handshake delays no other.
pub(crate) fn arrivals(
    listener: TcpListener,
    entrance: Entrance,
) -> impl Stream<Item = io::Result<Arrived>> {
    let places = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    let accepted = stream::unfold((listener, places), |(listener, places)| async move {
        let accepted = loop {
            match next(&listener, &places).await {
                Ok(accepted) => break accepted,
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a gRPC connection");
                    sleep(ACCEPT_REST).await;
                }
            }
        };
        Some((accepted, (listener, places)))
    });
    let take = move |(tcp, place)| {
        let entrance = entrance.clone();
        async move {
            let stream = entrance.take(tcp, Duration::from_millis(HEAD_WAIT_MS_MAX)).await?;
            stream.is_http2.then_some(Ok(Arrived { stream, _place: place }))
        }
    };
    accepted.map(take).buffer_unordered(CONNECTIONS_MAX).filter_map(std::future::ready)
}

async fn next(
    listener: &TcpListener,
    places: &Arc<Semaphore>,
) -> io::Result<(TcpStream, OwnedSemaphorePermit)> {
    // The semaphore is never closed, so this cannot fail.
    let place = places.clone().acquire_owned().await.map_err(io::Error::other)?;
    Ok((listener.accept().await?.0, place))
}

/// A connection with its semaphore permit.
pub(crate) struct Arrived {
    stream: Connection,
    _place: OwnedSemaphorePermit,
}

impl Connected for Arrived {
    type ConnectInfo = Option<ClientName>;

    fn connect_info(&self) -> Option<ClientName> {
        self.stream.client.clone()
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
