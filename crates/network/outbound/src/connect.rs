//! Connections: name look-up, the address rule, TCP and TLS, all before a byte of a request.
//!
//! Invariant: an address is checked after the name look-up and then connected to itself, so DNS
//! rebinding gains nothing. Whatever fails here sent no part of a request: at most a TLS handshake,
//! or a proxy's `CONNECT`.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use hyper::StatusCode;
use platform::net::TcpStream;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{CertificateError, ClientConfig, RootCertStore};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::{Instant, timeout_at};
use tokio_rustls::TlsConnector;

use crate::address::AddressRule;
use crate::client::{NotSent, SendError};
use crate::proxy::{self, Proxy, TunnelError};
use crate::target::Target;

/// The standard refuses a login with 407, but tinyproxy answers a wrong password with 401.
const LOGIN_REFUSED: [StatusCode; 2] =
    [StatusCode::PROXY_AUTHENTICATION_REQUIRED, StatusCode::UNAUTHORIZED];

/// Trusted certificate authorities.
#[derive(Debug, Clone)]
pub struct Roots(RootCertStore);

impl Roots {
    /// Those of the operating system, or of the file and directory in `SSL_CERT_FILE` and
    /// `SSL_CERT_DIR`. May be empty, where none are installed: then no https target is reached.
    #[must_use]
    pub fn of_platform() -> Self {
        let mut store = RootCertStore::empty();
        // A certificate that cannot be read is not trusted.
        store.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        Self(store)
    }

    /// None yet.
    #[must_use]
    pub fn none() -> Self {
        Self(RootCertStore::empty())
    }

    /// Adds every certificate of a PEM text.
    ///
    /// # Errors
    /// A text that holds none, or one that is not a CA certificate.
    pub fn add_pem(&mut self, pem: &[u8]) -> Result<(), String> {
        let mut found = false;
        for certificate in CertificateDer::pem_slice_iter(pem) {
            let certificate = certificate.map_err(|error| format!("invalid PEM: {error}"))?;
            self.0.add(certificate).map_err(|error| format!("not a CA certificate: {error}"))?;
            found = true;
        }
        if found { Ok(()) } else { Err("the text holds no certificate".into()) }
    }

    /// No certificate would be trusted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// A connection that a request can be written to.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

/// Makes connections under the address rule.
pub(crate) struct Connector {
    addresses: AddressRule,
    tls: TlsConnector,
    /// For what is not HTTP.
    other_tls: TlsConnector,
    /// Only for HTTP.
    pub(crate) proxy: Option<Proxy>,
}

impl Connector {
    pub(crate) fn new(addresses: AddressRule, roots: Roots) -> Self {
        // The provider is named here rather than installed for the process, so that nothing depends
        // on the order of initialisation.
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let mut config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .expect("ring supports the default TLS versions of rustls")
            .with_root_certificates(roots.0)
            .with_no_client_auth();
        let other_tls = TlsConnector::from(Arc::new(config.clone()));
        config.alpn_protocols = vec![b"http/1.1".to_vec()];
        Self { addresses, tls: TlsConnector::from(Arc::new(config)), other_tls, proxy: None }
    }

    /// A connection for HTTP to a permitted address of the target, by the deadline.
    pub(crate) async fn connect(
        &self,
        target: &Target,
        deadline: Instant,
    ) -> Result<Box<dyn Stream>, SendError> {
        let stream: Box<dyn Stream> = match &self.proxy {
            Some(proxy) if !proxy.is_bypassed_for(target) => {
                Box::pin(self.tunnel(proxy, target, deadline)).await?
            }
            _ => Box::new(self.reach(target, deadline).await?),
        };
        if !target.tls {
            return Ok(stream);
        }
        agree(&self.tls, target, stream, deadline).await
    }

    /// A direct, plain-text connection to a permitted address of the target, even if TLS follows.
    pub(crate) async fn reach(
        &self,
        target: &Target,
        deadline: Instant,
    ) -> Result<TcpStream, SendError> {
        let all = addresses_of(target, deadline).await?;
        let permitted = self.permitted(&all)?;
        first_to_answer(target, &permitted, deadline).await
    }

    /// The same connection under TLS, for a protocol that is not HTTP.
    pub(crate) async fn secure(
        &self,
        target: &Target,
        stream: impl Stream + 'static,
        deadline: Instant,
    ) -> Result<Box<dyn Stream>, SendError> {
        agree(&self.other_tls, target, stream, deadline).await
    }

    /// A tunnel through the proxy to the first address of the target that it can reach.
    async fn tunnel(
        &self,
        proxy: &Proxy,
        target: &Target,
        deadline: Instant,
    ) -> Result<Box<dyn Stream>, SendError> {
        let authorities = self.authorities(proxy, target, deadline).await?;
        let authorization = timeout_at(deadline, proxy.authorization()).await;
        let authorization = authorization
            .unwrap_or_else(|_| Err("reading it timed out".into()))
            .map_err(|why| not_connected(target, "the proxy's password is unavailable", &why))?;
        let (mut what, mut detail) = ("no address", String::new());
        for (tried, authority) in authorities.iter().enumerate() {
            let stream = self.connect_to_proxy(proxy, deadline).await.map_err(|error| {
                not_connected(target, "the proxy is unreachable", &without_prefix(error))
            })?;
            let opened = proxy::tunnel(stream, authority, authorization.as_ref());
            let until = share_of(deadline, authorities.len() - tried);
            (what, detail) = match timeout_at(until, opened).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(TunnelError::Refused(status))) if LOGIN_REFUSED.contains(&status) => {
                    let advice =
                        format!("{status}; check `user` and `password` in `outbound.proxy`");
                    return Err(not_connected(target, "proxy authentication failed", &advice));
                }
                Ok(Err(TunnelError::Refused(status))) => {
                    ("the proxy refused the tunnel", format!("CONNECT {authority}: {status}"))
                }
                Ok(Err(TunnelError::Broken(why))) => {
                    ("the proxy gave no valid answer", format!("CONNECT {authority}: {why}"))
                }
                Err(_) => ("the proxy timed out", format!("CONNECT {authority}")),
            };
        }
        Err(not_connected(target, what, &detail))
    }

    /// What the proxy may be asked to connect to. It gets the addresses that were checked, so that
    /// its own DNS cannot lead elsewhere.
    async fn authorities(
        &self,
        proxy: &Proxy,
        target: &Target,
        deadline: Instant,
    ) -> Result<Vec<String>, SendError> {
        if proxy.resolves(target) {
            return Ok(vec![format!("{}:{}", target.host, target.port)]);
        }
        let all = addresses_of(target, deadline).await.map_err(|mut error| {
            if let SendError::NotConnected { detail, .. } = &mut error {
                detail.push_str(
                    "; if only the proxy can resolve this name, list it in \
                     `outbound.proxy.remote_dns` (`webhooks_remote_dns` for webhooks of agents)",
                );
            }
            error
        })?;
        Ok(self.permitted(&all)?.iter().map(SocketAddr::to_string).collect())
    }

    /// The address rule does not apply to the proxy itself: the operator has named it, and allowing
    /// its network would open that network to documents too.
    async fn connect_to_proxy(
        &self,
        Proxy { server, .. }: &Proxy,
        deadline: Instant,
    ) -> Result<Box<dyn Stream>, SendError> {
        let addresses = addresses_of(server, deadline).await?;
        let tcp = first_to_answer(server, &addresses, deadline).await?;
        if !server.tls {
            return Ok(Box::new(tcp));
        }
        agree(&self.tls, server, tcp, deadline).await
    }

    /// The addresses that the rule permits; refused if it permits none.
    fn permitted(&self, all: &[SocketAddr]) -> Result<Vec<SocketAddr>, SendError> {
        let (mut permitted, mut refused) = (Vec::new(), None);
        for address in all {
            match self.addresses.check(address.ip()) {
                Ok(()) => permitted.push(*address),
                Err(refusal) => refused = refused.or(Some(refusal)),
            }
        }
        match refused {
            Some(refusal) if permitted.is_empty() => Err(NotSent::Refused(refusal).into()),
            _ => Ok(permitted),
        }
    }
}

/// Does the TLS handshake and verifies the target's certificate for its host.
async fn agree(
    tls: &TlsConnector,
    target: &Target,
    stream: impl Stream + 'static,
    deadline: Instant,
) -> Result<Box<dyn Stream>, SendError> {
    let name = ServerName::try_from(target.host.clone())
        .map_err(|_| NotSent::Url("the URL's host is not a valid TLS server name".into()))?;
    match timeout_at(deadline, tls.connect(name, stream)).await {
        Ok(Ok(stream)) => Ok(Box::new(stream)),
        Ok(Err(error)) => Err(not_connected(target, "TLS handshake failed", &explained(&error))),
        Err(_) => Err(not_connected(target, "TLS handshake timed out", "")),
    }
}

/// Why a handshake failed. The library has no text for the usual fault of self-signed certificates.
fn explained(error: &io::Error) -> String {
    match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(CertificateError::Other(other)))
            if other.0.downcast_ref() == Some(&webpki::Error::CaUsedAsEndEntity) =>
        {
            "its certificate is marked as a CA (CA:TRUE, the default of `openssl req -x509`), so \
             it cannot identify a server; give it one with `basicConstraints=CA:FALSE`"
                .to_owned()
        }
        _ => error.to_string(),
    }
}

async fn addresses_of(target: &Target, deadline: Instant) -> Result<Vec<SocketAddr>, SendError> {
    if let Some(address) = target.address {
        return Ok(vec![SocketAddr::new(address, target.port)]);
    }
    let looked_up = platform::net::lookup_host((target.host.as_str(), target.port));
    match timeout_at(deadline, looked_up).await {
        Ok(Ok(found)) => {
            let found: Vec<_> = found.collect();
            if found.is_empty() {
                return Err(not_connected(target, "the name has no address", ""));
            }
            Ok(found)
        }
        Ok(Err(error)) => Err(not_connected(target, "the DNS look-up failed", &error.to_string())),
        Err(_) => Err(not_connected(target, "the DNS look-up timed out", "")),
    }
}

/// Tries one address after the other, each with an equal share of the time that is left.
async fn first_to_answer(
    target: &Target,
    addresses: &[SocketAddr],
    deadline: Instant,
) -> Result<TcpStream, SendError> {
    let mut failed = None;
    for (tried, address) in addresses.iter().enumerate() {
        let until = share_of(deadline, addresses.len() - tried);
        match timeout_at(until, TcpStream::connect(address)).await {
            Ok(Ok(stream)) => {
                // Requests are written in one piece; Nagle's algorithm would only delay them.
                let _ = stream.set_nodelay(true);
                return Ok(stream);
            }
            Ok(Err(error)) => failed = Some((plain(&error), format!("{address}: {error}"))),
            Err(_) => failed = Some(("timed out", address.to_string())),
        }
    }
    let (what, detail) = failed.unwrap_or(("no address", String::new()));
    Err(not_connected(target, what, &detail))
}

/// The deadline of the first of some attempts that share the remaining time equally.
fn share_of(deadline: Instant, attempts: usize) -> Instant {
    let left = deadline.saturating_duration_since(Instant::now());
    Instant::now() + left / u32::try_from(attempts).unwrap_or(u32::MAX)
}

/// The deadline of a connection: its own limit, or the end of the whole exchange.
pub(crate) fn connect_deadline(exchange: Instant) -> Instant {
    exchange.min(Instant::now() + Duration::from_millis(types::limits::CONNECT_MS_MAX))
}

fn plain(error: &io::Error) -> &'static str {
    match error.kind() {
        io::ErrorKind::ConnectionRefused => "connection refused",
        io::ErrorKind::HostUnreachable | io::ErrorKind::NetworkUnreachable => "unreachable",
        _ => "connecting failed",
    }
}

fn not_connected(target: &Target, what: &'static str, detail: &str) -> SendError {
    let to = format!("{}:{}", target.host, target.port);
    let detail = if detail.is_empty() { String::new() } else { format!(" ({detail})") };
    SendError::NotConnected { to, what, detail }
}

/// An error as the detail of another one, which says "no connection" already.
fn without_prefix(error: SendError) -> String {
    match error {
        SendError::NotConnected { to, what, detail } => format!("{to}: {what}{detail}"),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[rustfmt::skip]
    fn of_many_addresses_only_the_permitted_are_left() {
        let cases: [(&[&str], Option<&[&str]>); 5] = [
            (&["8.8.8.8:1"],                              Some(&["8.8.8.8:1"])),
            (&["10.0.0.1:1", "8.8.8.8:1", "[::1]:1"],     Some(&["8.8.8.8:1"])),
            (&["127.0.0.1:1", "10.0.0.1:1"],              Some(&["127.0.0.1:1"])),
            (&["10.0.0.1:1", "[::ffff:10.0.0.1]:1"],      None),
            (&["169.254.169.254:80"],                     None),
        ];
        let rule = AddressRule::new(&["127.0.0.0/8"]).unwrap();
        let connector = Connector::new(rule, Roots::none());
        for (all, expected) in cases {
            let parsed = |texts: &[&str]| -> Vec<SocketAddr> {
                texts.iter().map(|text| text.parse().unwrap()).collect()
            };
            match (connector.permitted(&parsed(all)), expected) {
                (Ok(found), Some(expected)) => assert_eq!(found, parsed(expected)),
                (Err(SendError::NotSent(NotSent::Refused(_))), None) => {}
                (other, _) => panic!("{all:?}: {other:?}"),
            }
        }
    }

    #[test]
    fn roots_are_read_from_pem_or_refused() {
        let mut roots = Roots::none();
        for bad in ["", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"] {
            assert!(roots.add_pem(bad.as_bytes()).is_err(), "{bad:?}");
        }
        assert!(roots.is_empty());
        let key = rcgen::generate_simple_self_signed(["a.example".to_owned()]).unwrap();
        roots.add_pem(pem(key.cert.der()).as_bytes()).unwrap();
        assert!(!roots.is_empty());
    }

    fn pem(der: &[u8]) -> String {
        use base64::Engine as _;
        let body = base64::engine::general_purpose::STANDARD.encode(der);
        format!("-----BEGIN CERTIFICATE-----\n{body}\n-----END CERTIFICATE-----\n")
    }
}
