//! One connection between nodes, in plain text or by mTLS, and the listener that accepts them.
//!
//! Invariant: a handshake delays only its own connection, and has a time-out.

use std::collections::VecDeque;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::StreamExt as _;
use platform::net::{TcpListener, TcpStream};
use tls::{Identity, NodeName, TlsStream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::mpsc;
use tokio::task::AbortHandle;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::server::Connected;
use types::limits::PEER_CONNECTIONS_MAX;

/// Time-out for a handshake.
const HANDSHAKE_WAIT: Duration = Duration::from_secs(5);

/// The delay after the operating system failed to accept a connection.
const ACCEPT_REST: Duration = Duration::from_millis(50);

/// A connection to or from another node.
pub(crate) enum Stream {
    Plain(TcpStream),
    /// With the name of the node at the other end.
    Tls(Box<TlsStream>, NodeName),
    /// Made by this node through a third one; for the other end it is an ordinary connection.
    Relayed(Box<dyn Duplex>),
}

/// Bytes in both directions.
pub(crate) trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Duplex for S {}

impl AsyncRead for Stream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_read(context, buffer),
            Self::Tls(stream, _) => Pin::new(stream).poll_read(context, buffer),
            Self::Relayed(stream) => Pin::new(stream).poll_read(context, buffer),
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_write(context, bytes),
            Self::Tls(stream, _) => Pin::new(stream).poll_write(context, bytes),
            Self::Relayed(stream) => Pin::new(stream).poll_write(context, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_write_vectored(context, slices),
            Self::Tls(stream, _) => Pin::new(stream).poll_write_vectored(context, slices),
            Self::Relayed(stream) => Pin::new(stream).poll_write_vectored(context, slices),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Self::Plain(stream) => stream.is_write_vectored(),
            Self::Tls(stream, _) => stream.is_write_vectored(),
            Self::Relayed(stream) => stream.is_write_vectored(),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_flush(context),
            Self::Tls(stream, _) => Pin::new(stream).poll_flush(context),
            Self::Relayed(stream) => Pin::new(stream).poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_shutdown(context),
            Self::Tls(stream, _) => Pin::new(stream).poll_shutdown(context),
            Self::Relayed(stream) => Pin::new(stream).poll_shutdown(context),
        }
    }
}

/// The name in the peer's certificate; `None` in plain text.
#[derive(Debug, Clone)]
pub(crate) struct Certified(pub(crate) Option<NodeName>);

impl Connected for Stream {
    type ConnectInfo = Certified;

    fn connect_info(&self) -> Certified {
        Certified(match self {
            Self::Plain(_) | Self::Relayed(_) => None,
            Self::Tls(_, name) => Some(name.clone()),
        })
    }
}

/// Handshakes in progress, oldest first. Beyond their limit the oldest is aborted for the newest:
/// that of a node takes a few round trips, and one that never finishes must not block others.
#[derive(Default)]
struct Handshakes(VecDeque<AbortHandle>);

impl Handshakes {
    fn begin(&mut self, handshake: impl Future<Output = ()> + Send + 'static) {
        if self.0.len() >= PEER_CONNECTIONS_MAX {
            self.0.retain(|handshake| !handshake.is_finished());
        }
        if self.0.len() >= PEER_CONNECTIONS_MAX
            && let Some(oldest) = self.0.pop_front()
        {
            oldest.abort();
        }
        self.0.push_back(tokio::spawn(handshake).abort_handle());
    }
}

/// Accepted connections, after their handshakes.
pub(crate) fn arrivals(
    listener: TcpListener,
    identity: Option<Arc<Identity>>,
) -> impl futures::Stream<Item = io::Result<Stream>> {
    let (sender, receiver) = mpsc::channel(PEER_CONNECTIONS_MAX);
    tokio::spawn(accept(listener, identity, sender));
    ReceiverStream::new(receiver).map(Ok)
}

async fn accept(
    listener: TcpListener,
    identity: Option<Arc<Identity>>,
    arrived: mpsc::Sender<Stream>,
) {
    let mut handshakes = Handshakes::default();
    loop {
        let accepted = tokio::select! {
            () = arrived.closed() => return,
            accepted = listener.accept() => accepted,
        };
        let stream = match accepted {
            Ok((stream, _)) => stream,
            Err(error) => {
                tracing::warn!(%error, "cannot accept a connection from a node");
                tokio::time::sleep(ACCEPT_REST).await;
                continue;
            }
        };
        _ = stream.set_nodelay(true);
        let Some(identity) = identity.clone() else {
            if arrived.send(Stream::Plain(stream)).await.is_err() {
                return;
            }
            continue;
        };
        let arrived = arrived.clone();
        handshakes.begin(async move {
            match identity.accept(stream, HANDSHAKE_WAIT).await {
                Ok((stream, name)) => {
                    _ = arrived.send(Stream::Tls(Box::new(stream), name)).await;
                }
                Err(error) => tracing::debug!(%error, "a node's connection was refused"),
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tls::Files;
    use tls::authority::Authority;

    use super::*;

    const CLUSTER_ID: &str = "0123456789abcdef0123456789abcdef";

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_flood_of_handshakes_that_never_end_locks_no_node_out() {
        let dir = tempfile::tempdir().expect("dir");
        let authority = Authority::make("nodes").expect("an authority");
        let identity = |node: u64| {
            let name = NodeName::new(CLUSTER_ID, node).expect("a name");
            let pair = authority.issue(&name, &[], 1).expect("a certificate");
            let path = |ending: &str| dir.path().join(format!("{node}.{ending}"));
            let files = Files { ca: path("ca"), certificate: path("pem"), key: path("key") };
            fs::write(&files.ca, authority.certificate_pem()).expect("write");
            fs::write(&files.certificate, pair.certificate_pem).expect("write");
            fs::write(&files.key, pair.key_pem).expect("write");
            Identity::load(files).expect("an identity")
        };
        let (server, client) = (identity(1), identity(2));
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound");
        let mut arriving = std::pin::pin!(arrivals(listener, Some(server.clone())));
        let mut silent = Vec::new();
        for _ in 0..2 * PEER_CONNECTIONS_MAX {
            silent.push(TcpStream::connect(address).await.expect("connected"));
        }
        let stream = TcpStream::connect(address).await.expect("connected");
        let connected = client.connect(stream, server.name(), HANDSHAKE_WAIT).await;
        connected.expect("a node comes in");
        let arrived = arriving.next().await.expect("open").expect("a connection");
        assert!(matches!(arrived, Stream::Tls(_, name) if name.node() == 2));
    }
}
