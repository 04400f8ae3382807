//! The active identity of this node: it accepts and makes connections, and can be replaced.
//!
//! A handshake uses the identity that was active when it began.
//! Invariant: the identity is that of one node of one cluster for as long as the process runs, and
//! was complete and valid when it became active.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use platform::net::TcpStream;
use rustls::CommonState;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;

use crate::certificate::node_of;
use crate::credentials::{Credentials, Files};
use crate::error::{Fault, TlsError};
use crate::name::NodeName;
use crate::session::{self, InForce};
use crate::stream::TlsStream;

/// This node's name, and the credentials that prove it.
pub struct Identity {
    files: Files,
    name: NodeName,
    in_force: Arc<ArcSwap<InForce>>,
    /// Held while files are read: the later of two reads must win.
    reading: Mutex<()>,
}

impl Identity {
    /// Reads the files; blocks on the disk.
    ///
    /// # Errors
    /// Which file is invalid and why: unreadable, incomplete, a key that does not match the
    /// certificate, a certificate that no CA of the CA file verifies now as client and as server,
    /// or one that does not name one node.
    pub fn load(files: Files) -> Result<Arc<Self>, TlsError> {
        let credentials = Credentials::read(&files)?;
        let name = credentials.name.clone();
        let in_force = Arc::new(ArcSwap::from_pointee(InForce::new(credentials, 0)?));
        Ok(Arc::new(Self { files, name, in_force, reading: Mutex::new(()) }))
    }

    /// The name of this node.
    #[must_use]
    pub fn name(&self) -> &NodeName {
        &self.name
    }

    /// When the active certificate expires, in seconds since 1970.
    #[must_use]
    pub fn expires_at(&self) -> u64 {
        self.in_force.load().credentials.expires_at
    }

    /// When the last of the active CAs expires, in seconds since 1970.
    #[must_use]
    pub fn authorities_expire_at(&self) -> u64 {
        self.in_force.load().credentials.authorities_expire_at
    }

    /// How often the certificate or the CAs have changed since the start.
    #[must_use]
    pub fn generation(&self) -> u64 {
        self.in_force.load().generation
    }

    /// Reads the files again; blocks on the disk. True if something changed and is now active.
    ///
    /// # Errors
    /// As for [`Identity::load`], or a certificate of another node. The active identity stays
    /// active.
    pub fn reload(&self) -> Result<bool, TlsError> {
        let _reading = self.reading.lock();
        let credentials = Credentials::read(&self.files)?;
        if credentials.name != self.name {
            return Err(TlsError::File {
                role: "certificate",
                path: self.files.certificate.clone(),
                problem: format!("it is for {}, and this node is {}", credentials.name, self.name),
                next: "put this node's own there, or restart it as the other node",
            });
        }
        if credentials.is_same(&self.in_force.load().credentials) {
            return Ok(false);
        }
        self.in_force.store(Arc::new(InForce::new(credentials, self.generation() + 1)?));
        Ok(true)
    }

    /// The server side of a new connection: the peer must prove within the given time that it is a
    /// node of this cluster. Returns its name.
    ///
    /// # Errors
    /// If the handshake fails: no certificate, an expired one, one of another CA or cluster, a peer
    /// without TLS 1.3 or HTTP/2, a lost connection, a time-out.
    pub async fn accept(
        &self,
        tcp: TcpStream,
        within: Duration,
    ) -> Result<(TlsStream, NodeName), TlsError> {
        let peer = address_of(&tcp);
        let used = self.in_force.load_full();
        let stream = in_time(&peer, within, used.acceptor.accept(tcp)).await?;
        let name = agreed(stream.get_ref().1).map_err(|fault| TlsError::handshake(peer, fault))?;
        Ok((TlsStream::new(stream.into(), self.in_force.clone(), used.generation), name))
    }

    /// The client side of a new connection: the peer must prove within the given time that it is
    /// exactly that node.
    ///
    /// With TLS 1.3 a client is done before the server has seen its certificate. If the server
    /// refuses this node, the first read from the stream returns the error.
    ///
    /// # Errors
    /// As for [`Identity::accept`], or another node than the one wanted.
    pub async fn connect(
        &self,
        tcp: TcpStream,
        to: &NodeName,
        within: Duration,
    ) -> Result<TlsStream, TlsError> {
        let address = address_of(&tcp);
        self.connect_over(tcp, &address, to, within).await
    }

    /// The same over any stream; `address` is for error messages.
    ///
    /// # Errors
    /// As for [`Identity::connect`].
    pub async fn connect_over<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: S,
        address: &str,
        to: &NodeName,
        within: Duration,
    ) -> Result<TlsStream<S>, TlsError> {
        if to.cluster_id() != self.name.cluster_id() {
            return Err(TlsError::OtherCluster { to: to.clone(), own: self.name.clone() });
        }
        let peer = format!("{to} at {address}");
        let server = ServerName::try_from(to.to_string())
            .map_err(|error| TlsError::Unusable(error.to_string()))?;
        let used = self.in_force.load_full();
        let stream = in_time(&peer, within, used.connector.connect(server, stream)).await?;
        match agreed(stream.get_ref().1) {
            Ok(name) if name == *to => {
                Ok(TlsStream::new(stream.into(), self.in_force.clone(), used.generation))
            }
            Ok(name) => {
                let fault = Fault::of_name(format!("its certificate is for another name: {name}"));
                Err(TlsError::handshake(peer, fault))
            }
            Err(fault) => Err(TlsError::handshake(peer, fault)),
        }
    }
}

async fn in_time<T>(
    peer: &str,
    within: Duration,
    handshake: impl Future<Output = io::Result<T>>,
) -> Result<T, TlsError> {
    match timeout(within, handshake).await {
        Ok(Ok(stream)) => Ok(stream),
        Ok(Err(error)) => Err(TlsError::handshake(peer.to_owned(), Fault::of_handshake(&error))),
        Err(_) => Err(TlsError::TimedOut { peer: peer.to_owned(), within }),
    }
}

/// What TLS does not check in a handshake: both must speak HTTP/2 (TLS accepts a peer that offers
/// no protocol), and the peer's certificate must name one node, not a wildcard.
fn agreed(session: &CommonState) -> Result<NodeName, Fault> {
    if session.alpn_protocol() != Some(session::ALPN) {
        return Err(Fault::without_h2());
    }
    let certificate = session.peer_certificates().and_then(|chain| chain.first());
    let certificate = certificate.ok_or_else(|| Fault::of_name("it sent no certificate".into()))?;
    node_of(certificate).map_err(|problem| Fault::of_name(format!("its certificate {problem}")))
}

fn address_of(tcp: &TcpStream) -> String {
    tcp.peer_addr().map_or_else(|_| "a closed connection".into(), |address| address.to_string())
}
