//! The files of an identity: read with a size limit, and checked against each other.
//!
//! Files are read one after the other, so a reader may see a new one next to an old one, or half of
//! one. A set that does not match is refused completely, and the next read sees the rest.
//! Invariant: credentials exist only if the key matches the certificate, a CA in the CA file
//! verifies that certificate now for both sides of a connection, and it names one node.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustls::client::danger::ServerCertVerifier as _;
use rustls::pki_types::pem::{Error as PemError, PemObject as _};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::sign::CertifiedKey;
use rustls::{Error, RootCertStore};
use zeroize::Zeroizing;

use crate::certificate::Contents;
use crate::error::{Fault, TlsError};
use crate::name::NodeName;
use crate::session;

/// Largest file, in bytes; a hundred certificates take a tenth of it.
const FILE_BYTES_MAX: u64 = 1024 * 1024;

/// Where an identity is kept, in PEM. Replace a file by renaming a complete one to its name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Files {
    /// The trusted CAs of nodes: one, or the old and the new one while nodes change between them.
    pub ca: PathBuf,
    /// The node's certificate, followed by any intermediate certificates.
    pub certificate: PathBuf,
    /// The private key of the node's certificate.
    pub key: PathBuf,
}

/// The content of the files, checked.
#[derive(Debug)]
pub(crate) struct Credentials {
    /// The CAs of the CA file that have not expired.
    authorities: Vec<CertificateDer<'static>>,
    pub(crate) roots: Arc<RootCertStore>,
    pub(crate) key: Arc<CertifiedKey>,
    pub(crate) name: NodeName,
    pub(crate) expires_at: u64,
    /// When the last of the CAs expires, in seconds since 1970.
    pub(crate) authorities_expire_at: u64,
}

impl Credentials {
    /// Reads and checks the files.
    ///
    /// # Errors
    /// Which file is invalid, and why.
    pub(crate) fn read(files: &Files) -> Result<Self, TlsError> {
        let ca = Source { role: "CA", path: &files.ca };
        let certificate = Source { role: "certificate", path: &files.certificate };
        let key = Source { role: "key", path: &files.key };
        let now = UnixTime::now();

        let (authorities, authorities_expire_at) = authorities(&ca, now)?;
        let roots = Arc::new(roots(&ca, &authorities)?);
        let chain = certificates(&certificate)?;
        let (name, expires_at) = node(&certificate, &chain)?;
        verify(&certificate, &chain, &roots, &name, now)?;
        let key = Arc::new(key_of(&key, &certificate, chain)?);
        Ok(Self { authorities, roots, key, name, expires_at, authorities_expire_at })
    }

    /// Whether nothing changed. The key matches the certificate, so it need not be compared.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.authorities == other.authorities && self.key.cert == other.key.cert
    }
}

/// One of the files.
pub(crate) struct Source<'a> {
    pub(crate) role: &'static str,
    pub(crate) path: &'a Path,
}

impl Source<'_> {
    fn error(&self, problem: impl Into<String>, next: &'static str) -> TlsError {
        TlsError::File { role: self.role, path: self.path.into(), problem: problem.into(), next }
    }

    pub(crate) fn fault(&self, Fault { problem, next }: Fault) -> TlsError {
        self.error(format!("the certificate {problem}"), next)
    }

    /// Describes the error without any of the content: it may be a key.
    fn pem(&self, error: &PemError) -> TlsError {
        let problem = match error {
            PemError::MissingSectionEnd { .. } => "incomplete: a section has no end",
            PemError::IllegalSectionStart { .. } => "not PEM: a section has an invalid start",
            PemError::Base64Decode(_) => "not PEM: a section is not base64",
            _ => "not PEM",
        };
        self.error(problem, "write the complete file again")
    }

    /// The content of the file. It may be a key, so no copy is left in memory.
    fn read(&self) -> Result<Zeroizing<Vec<u8>>, TlsError> {
        let unreadable =
            |error| self.error(format!("cannot be read ({error})"), "check path and permissions");
        let file = File::open(self.path).map_err(unreadable)?;
        let mut bytes = Zeroizing::new(Vec::new());
        file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes).map_err(unreadable)?;
        if bytes.len() as u64 > FILE_BYTES_MAX {
            return Err(self.error("longer than 1 MiB", "keep only what this node needs"));
        }
        Ok(bytes)
    }
}

/// All certificates of a file; at least one.
pub(crate) fn certificates(source: &Source<'_>) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let bytes = source.read()?;
    let mut found = Vec::new();
    for certificate in CertificateDer::pem_slice_iter(&bytes) {
        found.push(certificate.map_err(|error| source.pem(&error))?);
    }
    if found.is_empty() {
        return Err(source.error("holds no certificate", "write the complete file again"));
    }
    Ok(found)
}

/// The unexpired CAs of the CA file, and when the last of them expires. Verification does not check
/// a CA's expiry, so an expired one is dropped here, at the next read.
pub(crate) fn authorities(
    source: &Source<'_>,
    now: UnixTime,
) -> Result<(Vec<CertificateDer<'static>>, u64), TlsError> {
    let (mut found, mut last_end) = (Vec::new(), 0);
    for certificate in certificates(source)? {
        let contents = Contents::read(&certificate)
            .map_err(|problem| source.fault(Fault::new(problem, "write it again")))?;
        if !contents.is_authority {
            return Err(source.error("holds a certificate that is not a CA's", "remove it"));
        }
        if contents.ends_at >= now.as_secs() {
            found.push(certificate);
            last_end = contents.ends_at.max(last_end);
        }
    }
    if found.is_empty() {
        return Err(source.error("every CA in it has expired", "add the new one"));
    }
    Ok((found, last_end))
}

pub(crate) fn roots(
    source: &Source<'_>,
    authorities: &[CertificateDer<'static>],
) -> Result<RootCertStore, TlsError> {
    let mut roots = RootCertStore::empty();
    for authority in authorities {
        roots.add(authority.clone()).map_err(|error| {
            source.error(format!("holds a CA that cannot be used ({error})"), "replace it")
        })?;
    }
    Ok(roots)
}

/// The node that the first certificate is for, and when it expires.
fn node(
    source: &Source<'_>,
    chain: &[CertificateDer<'static>],
) -> Result<(NodeName, u64), TlsError> {
    let malformed = |problem| source.fault(Fault::new(problem, "issue a new one"));
    let leaf = chain.first().ok_or_else(|| malformed("is missing".to_owned()))?;
    let contents = Contents::read(leaf).map_err(malformed)?;
    if contents.is_authority {
        let next = "create the certificates of nodes with `qgate cluster certificates`";
        return Err(source.fault(Fault::marked_as_ca(next)));
    }
    let name = contents.node().map_err(|problem| source.fault(Fault::of_name(problem)))?;
    Ok((name, contents.ends_at))
}

/// Whether other nodes would accept the certificate now, as client and as server.
fn verify(
    source: &Source<'_>,
    chain: &[CertificateDer<'static>],
    roots: &Arc<RootCertStore>,
    name: &NodeName,
    now: UnixTime,
) -> Result<(), TlsError> {
    let refused = |error: String| source.error(format!("refused ({error})"), "issue a new one");
    let (leaf, between) = chain.split_first().ok_or_else(|| refused("it is empty".into()))?;
    let server = ServerName::try_from(name.to_string());
    let server = server.map_err(|error| refused(error.to_string()))?;
    let as_client = session::client_verifier(roots)?.verify_client_cert(leaf, between, now);
    let as_server =
        session::server_verifier(roots)?.verify_server_cert(leaf, between, &server, &[], now);
    match as_client.map(drop).and(as_server.map(drop)) {
        Ok(()) => Ok(()),
        Err(Error::InvalidCertificate(error)) => Err(source.fault(Fault::of_certificate(&error))),
        Err(error) => Err(refused(error.to_string())),
    }
}

/// The key, if it matches the first certificate.
pub(crate) fn key_of(
    source: &Source<'_>,
    certificate: &Source<'_>,
    chain: Vec<CertificateDer<'static>>,
) -> Result<CertifiedKey, TlsError> {
    let bytes = source.read()?;
    let key = PrivateKeyDer::from_pem_slice(&bytes).map_err(|error| match error {
        PemError::NoItemsFound => {
            source.error("holds no private key", "write the key of the certificate there")
        }
        error => source.pem(&error),
    })?;
    let key = session::provider().key_provider.load_private_key(key).map_err(|_| {
        source.error(
            "the key is damaged, or its type or size is not supported",
            "use ECDSA P-256 or P-384 (not P-521), Ed25519, or RSA with 2048 to 4096 bits",
        )
    })?;
    let key = CertifiedKey::new(chain, key);
    key.keys_match().map_err(|_| {
        let path = certificate.path.display();
        let problem = format!("does not match the certificate in {path}");
        source.error(problem, "write both files of one pair")
    })?;
    Ok(key)
}
