//! The proxy's own certificate authority, and the certificate that it shows to clients.
//!
//! Invariant: processes that start together with one directory use the same authority.

use std::error::Error;
use std::fs::{self, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tempfile::NamedTempFile;
use tls::authority::{Authority, NODE_DAYS_MAX};
use tokio_rustls::TlsAcceptor;

use crate::config::Config;

/// The authority's certificate.
pub(crate) const CA_FILE: &str = "ca.pem";
/// The same with the system's authorities, for variables that replace a program's trust store.
pub(crate) const BUNDLE_FILE: &str = "bundle.pem";
/// The key and then the certificate. As one file, they are created atomically.
const PRIVATE_FILE: &str = "private.pem";
/// Wget has no variable for its authorities, but one for a file of settings.
const WGET_FILE: &str = "wgetrc";
const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const PEM_LINE_BYTES: usize = 48;

/// Loads the authority, and creates those of its files that are missing.
pub(crate) fn authority(directory: &Path) -> Result<Authority, String> {
    let load = || -> Result<Authority, Box<dyn Error>> {
        if !directory.join(PRIVATE_FILE).exists() {
            fs::create_dir_all(directory)?;
            let new = Authority::make("Quorum Gate proxy CA")?;
            create(directory, PRIVATE_FILE, &(new.key_pem() + new.certificate_pem()), 0o600)?;
        }
        let text = fs::read_to_string(directory.join(PRIVATE_FILE))?;
        let (key, certificate) = text.split_at(text.find(BEGIN).unwrap_or(text.len()));
        let authority = Authority::load(certificate, key)?;
        create(directory, CA_FILE, certificate, 0o644)?;
        if fs::read_to_string(directory.join(CA_FILE))? != certificate {
            return Err(format!("{CA_FILE} is another CA's; delete it and {BUNDLE_FILE}").into());
        }
        create(directory, BUNDLE_FILE, &(system_roots() + certificate), 0o644)?;
        Ok(authority)
    };
    load().map_err(|error| format!("cannot use the CA in {}: {error}", directory.display()))
}

/// The file that makes wget trust the authority, unless it cannot be written or names another path.
pub(crate) fn wget_settings(directory: &Path) -> Option<&'static str> {
    let text = format!("ca_certificate = {}\n", directory.join(BUNDLE_FILE).display());
    create(directory, WGET_FILE, &text, 0o644).ok()?;
    (fs::read_to_string(directory.join(WGET_FILE)).ok()? == text).then_some(WGET_FILE)
}

/// Issues one certificate for the proxy's own names and those of its services.
pub(crate) fn acceptor(config: &Config) -> Result<TlsAcceptor, String> {
    let authority = authority(&config.ca_dir)?;
    // The user who runs `qgate proxy env` may not be able to write here.
    wget_settings(&config.ca_dir);
    let mut names = config.names.clone();
    names.extend(["localhost", "127.0.0.1", "::1"].map(str::to_owned));
    for service in &config.services {
        names.extend(service.aliases.iter().chain([&service.host]).map(|host| host.name.clone()));
    }
    let issue = || -> Result<TlsAcceptor, Box<dyn Error>> {
        let issued = authority.issue_for("Quorum Gate proxy", &names, NODE_DAYS_MAX - 1)?;
        let chain = vec![CertificateDer::from_pem_slice(issued.certificate_pem.as_bytes())?];
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let mut server = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(chain, PrivateKeyDer::from_pem_slice(issued.key_pem.as_bytes())?)?;
        server.alpn_protocols = vec![b"http/1.1".to_vec()];
        Ok(Arc::new(server).into())
    };
    issue().map_err(|error| format!("cannot issue the proxy's certificate: {error}"))
}

/// Writes a file unless it exists.
fn create(directory: &Path, name: &str, text: &str, mode: u32) -> io::Result<()> {
    let path = directory.join(name);
    if path.exists() {
        return Ok(());
    }
    let mut file = NamedTempFile::new_in(directory)?;
    file.write_all(text.as_bytes())?;
    file.as_file().set_permissions(Permissions::from_mode(mode))?;
    file.as_file().sync_all()?;
    match file.persist_noclobber(path) {
        Err(failed) if failed.error.kind() != io::ErrorKind::AlreadyExists => Err(failed.error),
        _ => Ok(()),
    }
}

fn system_roots() -> String {
    let mut lines = Vec::new();
    for root in rustls_native_certs::load_native_certs().certs {
        lines.push(BEGIN.to_owned());
        lines.extend(root.chunks(PEM_LINE_BYTES).map(|line| STANDARD.encode(line)));
        lines.push("-----END CERTIFICATE-----\n".to_owned());
    }
    lines.join("\n")
}
