//! A certificate authority in a directory, `ca.pem` and `ca.key`, and what it issues to nodes.
//!
//! Invariant: keys are readable only by their owner; an existing authority is never replaced.

use std::io;
use std::path::{Path, PathBuf};

use serde::Deserialize;
use tls::NodeName;
use tls::authority::{Authority, CertificateAndKey};

use crate::failure::Failure;
use crate::files;
use crate::files::Readable;

/// Largest size in bytes of one of its files.
const FILE_BYTES_MAX: usize = 64 * 1024;

/// PEM files, relative to the configuration file; reloaded while the node runs.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PeerTls {
    /// The PEM file with the cluster's certificate authorities.
    pub ca: PathBuf,
    /// The PEM file with this node's certificate and its chain.
    pub certificate: PathBuf,
    /// The PEM file with the certificate's private key.
    pub key: PathBuf,
}

/// An authority and its directory.
pub struct AuthorityDir {
    directory: PathBuf,
    authority: Authority,
}

impl AuthorityDir {
    /// Loads the authority of a directory, or creates one there with this name.
    ///
    /// # Errors
    /// I/O errors and invalid files; a certificate without its key, or a key without its
    /// certificate.
    pub fn open(directory: &Path, common_name: &str) -> Result<Self, Failure> {
        files::make_private_dir(directory).map_err(|error| broken(&error))?;
        let (certificate, key) = (directory.join("ca.pem"), directory.join("ca.key"));
        let authority = match (read(&certificate)?, read(&key)?) {
            (Some(certificate), Some(key)) => {
                Authority::load(&certificate, &key).map_err(|error| cannot(&error))?
            }
            (None, None) => {
                let authority = Authority::make(common_name).map_err(|error| cannot(&error))?;
                // The certificate last: if it exists, so does its key.
                write(&key, &authority.key_pem(), Readable::Owner)?;
                write(&certificate, authority.certificate_pem(), Readable::All)?;
                authority
            }
            (Some(_), None) => return Err(half(&certificate, &key)),
            (None, Some(_)) => return Err(half(&key, &certificate)),
        };
        Ok(Self { directory: directory.to_path_buf(), authority })
    }

    /// Issues a certificate with a new key as `<name>.pem` and `<name>.key` into a directory,
    /// replacing earlier ones.
    ///
    /// # Errors
    /// A validity that the authority refuses, and I/O errors.
    pub fn issue(
        &self,
        node: &NodeName,
        days: u32,
        home: &Path,
        name: &str,
    ) -> Result<PeerTls, Failure> {
        let issued = self.authority.issue(node, &[], days).map_err(|error| cannot(&error))?;
        self.store(&issued, home, name)
    }

    /// The same for the listeners of a development cluster, next to the authority.
    ///
    /// # Errors
    /// As [`AuthorityDir::issue`].
    pub fn issue_for_loopback(&self, days: u32) -> Result<PeerTls, Failure> {
        let names = ["localhost", "127.0.0.1", "::1"].map(str::to_owned);
        let issued = self.authority.issue_for("localhost", &names, days);
        self.store(&issued.map_err(|error| cannot(&error))?, &self.directory, "localhost")
    }

    fn store(
        &self,
        issued: &CertificateAndKey,
        home: &Path,
        name: &str,
    ) -> Result<PeerTls, Failure> {
        let [certificate, key] = ["pem", "key"].map(|kind| home.join(format!("{name}.{kind}")));
        write(&certificate, &issued.certificate_pem, Readable::All)?;
        write(&key, &issued.key_pem, Readable::Owner)?;
        Ok(PeerTls { ca: self.directory.join("ca.pem"), certificate, key })
    }
}

/// Reads a small file, if it exists.
///
/// # Errors
/// Other I/O errors.
pub fn read(path: &Path) -> Result<Option<String>, Failure> {
    match files::read(path, FILE_BYTES_MAX) {
        Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(broken(&error)),
    }
}

/// Replaces a small file.
///
/// # Errors
/// I/O errors.
pub fn write(path: &Path, text: &str, readable: Readable) -> Result<(), Failure> {
    files::replace(path, text.as_bytes(), readable).map_err(|error| broken(&error))
}

fn half(there: &Path, missing: &Path) -> Failure {
    let what = format!("{} exists, and {} does not", there.display(), missing.display());
    Failure::refused(what).next("restore it, or name a directory without either")
}

fn cannot(error: &tls::authority::AuthorityError) -> Failure {
    Failure::refused(error.to_string())
}

fn broken(error: &io::Error) -> Failure {
    Failure::refused(error.to_string())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn an_authority_stays_and_half_of_one_is_refused() {
        let dir = tempfile::tempdir().unwrap();
        let home = dir.path().join("ca");
        let node = NodeName::new(&"0".repeat(32), 4).unwrap();
        let first = AuthorityDir::open(&home, "test").unwrap();
        let issued = first.issue(&node, 30, dir.path(), "node").unwrap();
        let identity = tls::Identity::load(tls::Files {
            ca: issued.ca.clone(),
            certificate: issued.certificate,
            key: issued.key.clone(),
        });
        assert_eq!(*identity.unwrap().name(), node);
        for key in [&issued.key, &home.join("ca.key")] {
            assert_eq!(fs::metadata(key).unwrap().permissions().mode() & 0o777, 0o600);
        }
        let before = fs::read(&issued.ca).unwrap();
        AuthorityDir::open(&home, "test").unwrap();
        assert_eq!(fs::read(&issued.ca).unwrap(), before);
        for name in ["ca.pem", "ca.key"] {
            let (path, kept) = (home.join(name), dir.path().join(name));
            fs::rename(&path, &kept).unwrap();
            let refused = AuthorityDir::open(&home, "test").err().unwrap().to_string();
            assert!(refused.contains(&format!("{name} does not")), "{refused}");
            assert!(!path.exists());
            fs::rename(kept, path).unwrap();
        }
    }
}
