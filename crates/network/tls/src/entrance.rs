//! The first bytes of a caller's connection: TLS or plain text, then HTTP/1 or HTTP/2.
//!
//! Promise: a connection is handed on or closed within a time limit. Failed handshakes are logged
//! with their cause, at most one line in ten seconds, so that a scanner cannot fill the log.

use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use parking_lot::Mutex;
use platform::net::TcpStream;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, ReadBuf};
use tokio::time::{Instant, timeout};

use crate::error::{Fault, TlsError};
use crate::listener::{ClientName, ListenerTls, Shown};

/// What every HTTP/2 client sends first.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// The first byte of a TLS handshake.
const TLS_HANDSHAKE: u8 = 0x16;
/// The shortest time between two log lines about failed handshakes.
const LOG_EVERY: Duration = Duration::from_secs(10);
/// Bytes of a plain request that are discarded, so that its sender can read the refusal.
const DISCARDED_BYTES_MAX: u64 = 64 * 1024;
const USE_HTTPS: &str = concat!(
    r#"{"error":"invalid_request","#,
    r#""message":"this port speaks TLS, and the request was plain text; use https://"}"#
);

/// How a listener takes connections.
#[derive(Clone)]
pub struct Entrance {
    name: &'static str,
    protocol: Protocol,
    /// When the last failure was logged, and how many were not since.
    failures: Arc<Mutex<(Option<Instant>, u64)>>,
}

#[derive(Clone)]
enum Protocol {
    Http1,
    Plain,
    Tls(Arc<ListenerTls>),
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Stream for S {}

/// A connection that is ready for HTTP.
pub struct Connection {
    stream: Box<dyn Stream>,
    /// Bytes that were read already.
    first: Vec<u8>,
    /// The client speaks HTTP/2.
    pub is_http2: bool,
    /// Its other end.
    pub peer: Peer,
    shown: Option<Shown>,
}

/// What a connection says about its client, which may be a proxy.
#[derive(Debug, Clone, Default)]
pub struct Peer {
    /// Its IP address.
    pub address: Option<IpAddr>,
    /// From its certificate, if it showed one.
    pub name: Option<ClientName>,
}

impl Entrance {
    /// HTTP/1 in plain text, for the listener with this name.
    #[must_use]
    pub fn http1(name: &'static str) -> Self {
        Self { name, protocol: Protocol::Http1, failures: Arc::default() }
    }

    /// HTTP/1 and HTTP/2 in plain text.
    #[must_use]
    pub fn plain(name: &'static str) -> Self {
        Self { protocol: Protocol::Plain, ..Self::http1(name) }
    }

    /// HTTP/1 and HTTP/2 over TLS.
    #[must_use]
    pub fn tls(name: &'static str, tls: Arc<ListenerTls>) -> Self {
        Self { protocol: Protocol::Tls(tls), ..Self::http1(name) }
    }

    /// Takes a connection; `None` if it fails, ends or stays silent for this long.
    pub async fn take(&self, tcp: TcpStream, within: Duration) -> Option<Connection> {
        if let Err(error) = tcp.set_nodelay(true) {
            tracing::debug!(%error, "cannot set TCP_NODELAY");
        }
        let peer = tcp.peer_addr().ok()?;
        let mut connection = if matches!(self.protocol, Protocol::Http1) {
            Connection::of(tcp, None)
        } else {
            let taken = timeout(within, self.negotiate(tcp)).await.ok()?;
            taken.map_err(|fault| fault.map(|fault| self.log(peer.to_string(), fault))).ok()?
        };
        connection.peer.address = Some(peer.ip());
        Some(connection)
    }

    /// The error is `None` where nobody needs to know.
    async fn negotiate(&self, mut tcp: TcpStream) -> Result<Connection, Option<Fault>> {
        let mut first = [0];
        if tcp.peek(&mut first).await.unwrap_or(0) == 0 {
            return Err(None);
        }
        let connection = match (&self.protocol, first == [TLS_HANDSHAKE]) {
            (Protocol::Tls(tls), true) => {
                let (stream, shown) = tls.accept(tcp).await?;
                Connection::of(stream, shown)
            }
            (Protocol::Tls(_), false) => {
                // The client may be gone; the log has the cause either way.
                let _ = refuse_plain_text(&mut tcp).await;
                return Err(Some(Fault::new("it sent plain text", "it must use https://")));
            }
            (_, true) => {
                let next = "use http://, or give this listener `tls`";
                // Not TLS, which the client then reports.
                let _ = tcp.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await;
                let _ = discard(&mut tcp).await;
                return Err(Some(Fault::new("this port speaks plain text", next)));
            }
            (_, false) => Connection::of(tcp, None),
        };
        connection.with_version().await.map_err(|_| None)
    }

    fn log(&self, peer: String, fault: Fault) {
        let mut failures = self.failures.lock();
        let (logged_at, others) = &mut *failures;
        if logged_at.is_some_and(|at| at.elapsed() < LOG_EVERY) {
            *others += 1;
            return;
        }
        let (listener, others) = (self.name, std::mem::take(others));
        *logged_at = Some(Instant::now());
        tracing::warn!(listener, others, "{}", TlsError::handshake(peer, fault));
    }
}

async fn refuse_plain_text(tcp: &mut TcpStream) -> io::Result<()> {
    let head = "HTTP/1.1 400 Bad Request\r\nContent-Type: application/json\r\nConnection: close";
    let answer = format!("{head}\r\nContent-Length: {}\r\n\r\n{USE_HTTPS}", USE_HTTPS.len());
    tcp.write_all(answer.as_bytes()).await?;
    discard(tcp).await
}

/// Closing a socket with unread bytes resets it, and the client would lose the answer.
async fn discard(tcp: &mut TcpStream) -> io::Result<()> {
    tcp.shutdown().await?;
    let (mut rest, mut nowhere) = (tcp.take(DISCARDED_BYTES_MAX), tokio::io::sink());
    let discarded = timeout(Duration::from_secs(1), tokio::io::copy(&mut rest, &mut nowhere));
    discarded.await?.map(drop)
}

impl Connection {
    fn of(stream: impl Stream + 'static, shown: Option<Shown>) -> Self {
        let peer =
            Peer { address: None, name: shown.as_ref().and_then(|shown| shown.name.clone()) };
        Self { stream: Box::new(stream), first: Vec::new(), is_http2: false, peer, shown }
    }

    /// Reads until the first bytes are the preface of HTTP/2, or cannot be.
    async fn with_version(mut self) -> io::Result<Self> {
        let mut part = [0; PREFACE.len()];
        while self.first.len() < PREFACE.len() && PREFACE.starts_with(&self.first) {
            match self.stream.read(&mut part[self.first.len()..]).await? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                count => {
                    let from = self.first.len();
                    self.first.extend_from_slice(&part[from..from + count]);
                }
            }
        }
        self.is_http2 = self.first == PREFACE;
        Ok(self)
    }
}

impl AsyncRead for Connection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.shown.as_mut().is_some_and(|shown| !shown.is_trusted()) {
            let why = "the client certificate has expired, or its CA was removed";
            return Poll::Ready(Err(io::Error::new(io::ErrorKind::PermissionDenied, why)));
        }
        if self.first.is_empty() {
            return Pin::new(&mut self.stream).poll_read(context, buffer);
        }
        let count = self.first.len().min(buffer.remaining());
        buffer.put_slice(self.first.drain(..count).as_slice());
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Connection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
