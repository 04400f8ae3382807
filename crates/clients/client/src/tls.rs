//! TLS to endpoints: whom the client trusts, the certificate it shows, and why a handshake failed.
//!
//! Invariant: certificates are always verified; there is no switch to turn that off.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};

use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{AlertDescription, CertificateError, ClientConfig, RootCertStore};

use crate::error::Error;

/// Read once: a benchmark makes a thousand clients.
static SYSTEM_ROOTS: LazyLock<Arc<RootCertStore>> = LazyLock::new(|| {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    Arc::new(roots)
});

const MARKED_AS_CA: &str = "its certificate is marked as a CA (CA:TRUE, the default of `openssl \
    req -x509`), so it cannot identify a server. Give the server one for its HOST, for example \
    with `openssl req -x509 -newkey rsa:2048 -noenc -days 365 -subj /CN=HOST -addext \
    subjectAltName=DNS:HOST -addext basicConstraints=critical,CA:FALSE -keyout tls.key -out \
    tls.crt`";
const UNSUPPORTED_KEY: &str = "the key is damaged, or its type or size is not supported; use \
    ECDSA P-256 or P-384 (not P-521), Ed25519, or RSA with 2048 to 4096 bits";

/// PEM files for `https` endpoints.
#[derive(Debug, Clone, Default)]
pub struct TlsFiles {
    /// The CAs to trust, in place of the system's.
    pub ca: Option<PathBuf>,
    /// A client certificate with its chain, and its key.
    pub identity: Option<(PathBuf, PathBuf)>,
}

impl TlsFiles {
    /// A builder of HTTP clients that use these files. Proxy variables of the environment are
    /// ignored and no redirect is followed: keys go to the endpoint and nowhere else.
    ///
    /// # Errors
    /// [`Error::Setup`] for a file that cannot be used; it is read only if `is_needed`.
    pub fn transport(&self, is_needed: bool) -> Result<reqwest::ClientBuilder, Error> {
        let roots = match &self.ca {
            _ if !is_needed => Arc::new(RootCertStore::empty()),
            None => SYSTEM_ROOTS.clone(),
            Some(path) => {
                let mut roots = RootCertStore::empty();
                for certificate in certificates(path)? {
                    roots.add(certificate).map_err(|error| unusable(path, &error))?;
                }
                Arc::new(roots)
            }
        };
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(|error| Error::Setup(error.to_string()))?
            .with_root_certificates(roots);
        let config = match self.identity.as_ref().filter(|_| is_needed) {
            None => builder.with_no_client_auth(),
            Some((chain, path)) => {
                // The parser's message might quote a part of the key.
                let key = PrivateKeyDer::from_pem_file(path)
                    .map_err(|_| unusable(path, &"no private key in PEM can be read"))?;
                let loaded = provider.key_provider.load_private_key(key.clone_key());
                loaded.map_err(|_| unusable(path, &UNSUPPORTED_KEY))?;
                let config = builder.with_client_auth_cert(certificates(chain)?, key);
                config.map_err(|error| unusable(path, &error))?
            }
        };
        let builder = reqwest::Client::builder().tls_backend_preconfigured(config);
        Ok(builder.no_proxy().redirect(reqwest::redirect::Policy::none()))
    }
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, Error> {
    let found =
        CertificateDer::pem_file_iter(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    match found.map_err(|error| unusable(path, &error))? {
        none if none.is_empty() => Err(unusable(path, &"it has no certificate in PEM")),
        found => Ok(found),
    }
}

fn unusable(path: &Path, why: &dyn std::fmt::Display) -> Error {
    Error::Setup(format!("{}: {why}", path.display()))
}

/// Explains a handshake that failed because the server showed a CA's certificate as its own, which
/// is how most self-signed certificates are made.
#[must_use]
pub fn explain_ca_certificate(error: &(dyn std::error::Error + 'static)) -> Option<&'static str> {
    let rustls::Error::InvalidCertificate(CertificateError::Other(other)) = tls_error(error)?
    else {
        return None;
    };
    (other.0.downcast_ref() == Some(&webpki::Error::CaUsedAsEndEntity)).then_some(MARKED_AS_CA)
}

/// What a failed handshake means, if this error is one.
pub(crate) fn explained(error: &(dyn std::error::Error + 'static)) -> Option<String> {
    use AlertDescription::{
        BadCertificate, CertificateExpired, CertificateRequired, CertificateUnknown, DecryptError,
        UnknownCA,
    };
    let why = match tls_error(error)? {
        rustls::Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature,
        ) => "its certificate is not signed by a trusted CA; name the CA with --ca-file".into(),
        rustls::Error::InvalidCertificate(refusal) => explain_ca_certificate(error)
            .map_or_else(|| format!("its certificate is refused: {refusal}"), str::to_owned),
        rustls::Error::InvalidMessage(_) => "it does not speak TLS; use http://".into(),
        rustls::Error::AlertReceived(CertificateRequired) => {
            "it requires a client certificate; name one with --client-certificate".into()
        }
        rustls::Error::AlertReceived(
            alert @ (UnknownCA | BadCertificate | CertificateExpired | CertificateUnknown
            | DecryptError),
        ) => {
            format!("it refuses the client certificate ({alert:?}); its log says why")
        }
        other => other.to_string(),
    };
    Some(format!("TLS handshake failed: {why}"))
}

fn tls_error<'e>(mut error: &'e (dyn std::error::Error + 'static)) -> Option<&'e rustls::Error> {
    // The source of an I/O error skips the error that it wraps.
    while let Some(inner) = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref) {
        error = inner;
    }
    error.downcast_ref()
}
