//! Connections for protocols other than HTTP: opened under the same address rule, and upgraded to
//! TLS when the protocol asks for it.
//!
//! Invariant: a certificate is trusted only for the host that the connection was opened to.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Instant;

use crate::client::{Client, NotSent, SendError};
use crate::connect::{Stream, connect_deadline};
use crate::target::Target;

/// A connection to a permitted address. What is written to it leaves the node.
pub struct Opened {
    stream: Box<dyn Stream>,
    target: Target,
    deadline: Instant,
}

impl Client {
    /// Connects to a host, a name or an address, for a protocol that the caller speaks.
    ///
    /// # Errors
    /// Never [`SendError::Lost`]: nothing was written.
    pub async fn open(&self, host: &str, port: u16, within: Duration) -> Result<Opened, SendError> {
        let target = Target::of_host(host, port).map_err(NotSent::Url)?;
        let deadline = connect_deadline(Instant::now() + within);
        let stream = Box::new(self.connector.reach(&target, deadline).await?);
        Ok(Opened { stream, target, deadline })
    }

    /// Starts TLS on a connection, within the time that was given for opening it. The certificate
    /// must be for the host, and from a trusted authority.
    ///
    /// # Errors
    /// [`SendError::NotConnected`]: at most a TLS handshake took place.
    pub async fn secure(&self, opened: Opened) -> Result<Opened, SendError> {
        let Opened { stream, target, deadline } = opened;
        let stream = self.connector.secure(&target, stream, deadline).await?;
        Ok(Opened { stream, target, deadline })
    }
}

impl AsyncRead for Opened {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, into)
    }
}

impl AsyncWrite for Opened {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
