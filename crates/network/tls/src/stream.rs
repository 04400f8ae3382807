//! A connection between nodes, which ends when the CA of its peer is withdrawn.
//!
//! Promise: no byte is read or written later than [`GRACE`] after the withdrawal. Keep-alive pings
//! make an idle connection notice it too.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use arc_swap::ArcSwap;
use platform::net::TcpStream;
use rustls::CommonState;
use rustls::pki_types::UnixTime;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Instant;

use crate::session::InForce;

/// Lets calls in flight finish. At the end of an ordinary rotation, older connections still rest
/// on the former certificates of nodes that have new ones.
const GRACE: Duration = Duration::from_secs(2);

/// A connection on which both sides are authenticated.
pub struct TlsStream<S = TcpStream> {
    stream: tokio_rustls::TlsStream<S>,
    in_force: Arc<ArcSwap<InForce>>,
    /// The generation of the CAs that the peer was last checked against.
    generation: u64,
    /// The peer is checked as of this time. Otherwise, renewing the certificates of a cluster in
    /// which they have all expired would disconnect each node in turn.
    opened_at: UnixTime,
    closes_at: Option<Instant>,
}

impl<S> TlsStream<S> {
    pub(crate) fn new(
        stream: tokio_rustls::TlsStream<S>,
        in_force: Arc<ArcSwap<InForce>>,
        generation: u64,
    ) -> Self {
        Self { stream, in_force, generation, opened_at: UnixTime::now(), closes_at: None }
    }

    /// The underlying stream, and the TLS session.
    pub fn get_ref(&self) -> (&S, &CommonState) {
        self.stream.get_ref()
    }

    fn check_peer(&mut self) -> io::Result<()> {
        let in_force = self.in_force.load();
        if in_force.generation != self.generation && self.closes_at.is_none() {
            self.generation = in_force.generation;
            let chain = self.stream.get_ref().1.peer_certificates().unwrap_or_default();
            if !in_force.trusts(chain, self.opened_at) {
                self.closes_at = Some(in_force.since + GRACE);
            }
        }
        if self.closes_at.is_some_and(|at| at <= Instant::now()) {
            let why = "the CA of the peer's certificate is not trusted any more";
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, why));
        }
        Ok(())
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for TlsStream<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.check_peer()?;
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for TlsStream<S> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.check_peer()?;
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.check_peer()?;
        Pin::new(&mut self.stream).poll_write_vectored(context, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.check_peer()?;
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
