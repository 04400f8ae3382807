//! TLS of a listener for callers: its certificate, and the CAs of clients that show one.
//!
//! Sessions are never resumed, and open connections are checked again: a client certificate that
//! expires, or whose CA is removed, stops being trusted at once.
//! Invariant: a handshake uses files that were complete and valid together when they became active.

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use platform::net::TcpStream;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, WebPkiClientVerifier};
use rustls::sign::SingleCertAndKey;
use rustls::{AlertDescription, CertificateError, Error, RootCertStore, ServerConfig};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

use crate::certificate::{Contents, shown};
use crate::credentials::{Source, authorities, certificates, key_of, roots};
use crate::error::{Fault, TlsError};
use crate::session::provider;
use crate::watch::{Reloads, watch};

/// What to do about a listener's certificate that is marked as a CA.
const REPLACE_CA_CERTIFICATE: &str = "`qgate` and other strict clients will refuse it. Create \
    one for your HOST with `openssl req -x509 -newkey rsa:2048 -noenc -days 365 -subj /CN=HOST \
    -addext subjectAltName=DNS:HOST -addext basicConstraints=critical,CA:FALSE -keyout tls.key \
    -out tls.crt`";

/// The files of a listener, in PEM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListenerFiles {
    /// Its certificate, followed by any intermediate certificates.
    pub certificate: PathBuf,
    /// The private key.
    pub key: PathBuf,
    /// CAs of client certificates; without it none is asked for.
    pub client_ca: Option<PathBuf>,
    /// Clients without a certificate are refused.
    pub requires_client: bool,
}

/// The common name of a verified client certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientName(pub Arc<str>);

/// The active certificate of one listener.
pub struct ListenerTls {
    name: &'static str,
    files: ListenerFiles,
    active: ArcSwap<Active>,
    /// Held while files are read: the later of two reads must win.
    reading: Mutex<()>,
}

struct Active {
    /// The chain and the CAs of clients. The key matches the chain.
    certificates: [Vec<CertificateDer<'static>>; 2],
    expires_at: u64,
    warning: Option<TlsError>,
    acceptor: TlsAcceptor,
    verifier: Arc<dyn ClientCertVerifier>,
}

/// The certificate that the client of a connection has shown.
pub(crate) struct Shown {
    pub(crate) name: Option<ClientName>,
    listener: Arc<ListenerTls>,
    chain: Vec<CertificateDer<'static>>,
    /// When the client's own one expires, in seconds since 1970.
    ends_at: u64,
    verified_by: Arc<Active>,
}

impl Shown {
    /// Whether it has not expired, and the listener's present CAs accept it.
    pub(crate) fn is_trusted(&mut self) -> bool {
        let (active, now) = (self.listener.active.load(), UnixTime::now());
        if !Arc::ptr_eq(&active, &self.verified_by) {
            let Some((leaf, rest)) = self.chain.split_first() else { return false };
            if active.verifier.verify_client_cert(leaf, rest, now).is_err() {
                return false;
            }
            self.verified_by = Arc::clone(&active);
        }
        now.as_secs() <= self.ends_at
    }
}

impl ListenerTls {
    /// Reads the files of the listener with this name; blocks on the disk.
    ///
    /// # Errors
    /// Which file is invalid and why.
    pub fn load(name: &'static str, files: ListenerFiles) -> Result<Arc<Self>, TlsError> {
        let active = ArcSwap::from_pointee(Active::read(&files)?);
        let listener = Self { name, files, active, reading: Mutex::new(()) };
        listener.log_warning();
        Ok(Arc::new(listener))
    }

    /// Why some clients will refuse the active certificate. It is served all the same, because
    /// others, such as curl, accept it.
    #[must_use]
    pub fn warning(&self) -> Option<String> {
        let active = self.active.load();
        active.warning.as_ref().map(|warning| format!("{}.tls: {warning}", self.name))
    }

    /// Reloads at this interval, and logs changes and new errors. Never ends: its owner drops it.
    pub fn watch(self: &Arc<Self>, every: Duration) -> impl Future<Output = ()> + Send + use<> {
        watch(Arc::clone(self), every)
    }

    /// When the active certificate expires, in seconds since 1970.
    #[must_use]
    pub fn expires_at(&self) -> u64 {
        self.active.load().expires_at
    }

    /// The server side of a handshake.
    pub(crate) async fn accept(
        self: &Arc<Self>,
        tcp: TcpStream,
    ) -> Result<(TlsStream<TcpStream>, Option<Shown>), Option<Fault>> {
        let active = self.active.load_full();
        let stream = active.acceptor.accept(tcp).await.map_err(|error| of_handshake(&error))?;
        let chain = stream.get_ref().1.peer_certificates().unwrap_or_default().to_vec();
        let Some(leaf) = chain.first() else { return Ok((stream, None)) };
        let Contents { common_name, ends_at, .. } = Contents::read(leaf).map_err(|problem| {
            Fault::new(format!("its certificate {problem}"), "issue a new one")
        })?;
        let (name, listener) = (common_name.map(|name| ClientName(name.into())), Arc::clone(self));
        Ok((stream, Some(Shown { name, listener, chain, ends_at, verified_by: active })))
    }

    fn log_warning(&self) {
        if let Some(warning) = self.warning() {
            tracing::warn!("{warning}");
        }
    }
}

impl Reloads for ListenerTls {
    fn reload(&self) -> Result<bool, TlsError> {
        let _reading = self.reading.lock();
        let read = Active::read(&self.files)?;
        let has_changed = read.certificates != self.active.load().certificates;
        if has_changed {
            self.active.store(Arc::new(read));
            self.log_warning();
        }
        Ok(has_changed)
    }

    fn subject(&self) -> (String, u64) {
        (format!("{}.tls", self.name), self.active.load().expires_at)
    }
}

impl Active {
    fn read(files: &ListenerFiles) -> Result<Self, TlsError> {
        let certificate = Source { role: "certificate", path: &files.certificate };
        let (chain, now) = (certificates(&certificate)?, UnixTime::now());
        let renew = |problem| certificate.fault(Fault::new(problem, "issue a new one"));
        let leaf = chain.first().ok_or_else(|| renew("is missing".to_owned()))?;
        let Contents { ends_at: expires_at, is_authority, .. } =
            Contents::read(leaf).map_err(renew)?;
        let warning =
            is_authority.then(|| certificate.fault(Fault::marked_as_ca(REPLACE_CA_CERTIFICATE)));
        if expires_at < now.as_secs() {
            return Err(renew(format!("expired on {}", shown(expires_at))));
        }
        let key = key_of(&Source { role: "key", path: &files.key }, &certificate, chain.clone())?;
        let (client_cas, roots) = match &files.client_ca {
            None => (Vec::new(), None),
            Some(path) => {
                let source = Source { role: "client CA", path };
                let (found, _) = authorities(&source, now)?;
                let roots = roots(&source, &found)?;
                (found, Some(roots))
            }
        };
        let verifier = verifier(roots, files.requires_client).map_err(TlsError::Unusable)?;
        let config = server_config(key.into(), verifier.clone());
        let acceptor = TlsAcceptor::from(Arc::new(config.map_err(TlsError::Unusable)?));
        Ok(Self { certificates: [chain, client_cas], expires_at, warning, acceptor, verifier })
    }
}

fn verifier(
    clients: Option<RootCertStore>,
    requires_client: bool,
) -> Result<Arc<dyn ClientCertVerifier>, String> {
    let Some(roots) = clients else { return Ok(WebPkiClientVerifier::no_client_auth()) };
    let strict = WebPkiClientVerifier::builder_with_provider(roots.into(), provider());
    let builder = if requires_client { strict } else { strict.allow_unauthenticated() };
    builder.build().map_err(|error| error.to_string())
}

fn server_config(
    key: SingleCertAndKey,
    verifier: Arc<dyn ClientCertVerifier>,
) -> Result<ServerConfig, String> {
    let mut config = ServerConfig::builder_with_provider(provider())
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?
        .with_client_cert_verifier(verifier)
        .with_cert_resolver(Arc::new(key));
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    config.session_storage = Arc::new(NoServerSessionStorage {});
    config.send_tls13_tickets = 0;
    Ok(config)
}

/// Why a client's handshake failed; `None` if it only disconnected, as probes do.
fn of_handshake(error: &io::Error) -> Option<Fault> {
    use AlertDescription::{BadCertificate, CertificateExpired, CertificateUnknown, UnknownCA};
    Some(match error.get_ref()?.downcast_ref::<Error>()? {
        Error::NoCertificatesPresented => Fault::new(
            "it sent no client certificate",
            "give it one, or turn `require_client_certificate` off",
        ),
        Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        ) => {
            Fault::new("its certificate is not signed by a trusted CA", "add its CA to `client_ca`")
        }
        Error::InvalidCertificate(
            CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. },
        ) => Fault::new("its certificate is not a client's", "it needs the usage clientAuth"),
        Error::InvalidCertificate(error) => {
            let Fault { problem, next } = Fault::of_certificate(error);
            Fault::new(format!("its certificate {problem}"), next)
        }
        Error::AlertReceived(
            alert @ (UnknownCA | BadCertificate | CertificateUnknown | CertificateExpired),
        ) => Fault::new(
            format!("it does not trust this listener's certificate ({alert:?})"),
            "give it the CA, and check the certificate's names, chain and expiry",
        ),
        Error::NoApplicationProtocol => {
            Fault::new("it offers neither h2 nor http/1.1", "this port serves HTTP")
        }
        error @ Error::PeerIncompatible(_) => Fault::new(
            format!("no common TLS version or algorithm ({error})"),
            "this port speaks TLS 1.2 and 1.3",
        ),
        other => Fault::new(other.to_string(), "see the client's log"),
    })
}
