//! Errors, one line each: what happened, why, and what to do next.
//!
//! Invariant: the same fault of a file gives the same line each time, so that a new one can be told
//! apart; no line contains any part of a key.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use rustls::{AlertDescription, CertificateError, Error};

use crate::certificate::shown;
use crate::name::NodeName;

/// Why an identity was not loaded, or a connection not made.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TlsError {
    /// A file is unusable. The active identity stays active.
    #[error("{role} file {}: {problem}; {next}", path.display())]
    File {
        /// What the file is for.
        role: &'static str,
        /// As configured.
        path: PathBuf,
        /// What is wrong.
        problem: String,
        /// What to do.
        next: &'static str,
    },
    /// The identity cannot be used with this build. Should not happen.
    #[error("TLS is unavailable on this node: {0}; report it")]
    Unusable(String),
    /// The other node is in another cluster, so nothing was sent to it.
    #[error("{to} is in another cluster than this node, {own}; correct the address or the id")]
    OtherCluster {
        /// The node to connect to.
        to: NodeName,
        /// This node.
        own: NodeName,
    },
    /// The handshake failed.
    #[error("TLS handshake with {peer} failed: {problem}; {next}")]
    Handshake {
        /// The peer's address, with the expected name if there is one.
        peer: String,
        /// What is wrong.
        problem: String,
        /// What to do.
        next: &'static str,
    },
    /// The handshake took too long.
    #[error("TLS handshake with {peer} timed out after {} ms; try again", within.as_millis())]
    TimedOut {
        /// The peer's address, with the expected name if there is one.
        peer: String,
        /// The limit.
        within: Duration,
    },
}

impl TlsError {
    pub(crate) fn handshake(peer: String, fault: Fault) -> Self {
        Self::Handshake { peer, problem: fault.problem, next: fault.next }
    }
}

/// Why a client certificate is refused although a CA verified it. Passed through rustls.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct ForeignCertificate(pub(crate) String);

/// A problem and what to do about it, without the place.
pub(crate) struct Fault {
    pub(crate) problem: String,
    pub(crate) next: &'static str,
}

impl Fault {
    pub(crate) fn new(problem: impl Into<String>, next: &'static str) -> Self {
        Self { problem: problem.into(), next }
    }

    /// Why a handshake failed.
    pub(crate) fn of_handshake(error: &io::Error) -> Self {
        let inner = error.get_ref().and_then(|inner| inner.downcast_ref::<Error>());
        match inner {
            Some(error) => Self::of_tls(error),
            None => Self::new(
                format!("connection lost ({error})"),
                "if it persists, see the peer's log",
            ),
        }
    }

    fn of_tls(error: &Error) -> Self {
        match error {
            Error::NoCertificatesPresented => {
                Self::new("it sent no certificate", "only nodes of this cluster may connect")
            }
            Error::InvalidCertificate(error) => {
                let Self { problem, next } = Self::of_certificate(error);
                Self::new(format!("its certificate {problem}"), next)
            }
            Error::AlertReceived(AlertDescription::NoApplicationProtocol)
            | Error::NoApplicationProtocol => Self::without_h2(),
            Error::AlertReceived(alert) => {
                Self::new(format!("it refused with {alert:?}"), "see its log")
            }
            Error::PeerIncompatible(_) => Self::new(
                format!("no common TLS version or algorithm ({error})"),
                "nodes speak TLS 1.3",
            ),
            Error::InvalidMessage(_) => {
                Self::new("what it sent is not TLS", "nodes speak TLS 1.3 on this port")
            }
            other => Self::new(other.to_string(), "see the peer's log"),
        }
    }

    /// What is wrong with a certificate, as the rest of a sentence that begins with it.
    pub(crate) fn of_certificate(error: &CertificateError) -> Self {
        match error {
            CertificateError::ExpiredContext { not_after, .. } => Self::new(
                format!("expired on {}", shown(not_after.as_secs())),
                "renew it, and compare the clocks",
            ),
            CertificateError::NotValidYetContext { not_before, .. } => Self::new(
                format!("is not valid before {}", shown(not_before.as_secs())),
                "compare the clocks",
            ),
            CertificateError::UnknownIssuer | CertificateError::BadSignature => {
                Self::new("is not signed by a trusted CA", "its CA must be in this node's CA file")
            }
            CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
                Self::new(
                    "is not valid for both client and server",
                    "its extended key usage needs serverAuth and clientAuth",
                )
            }
            CertificateError::NotValidForNameContext { presented, .. } => Self::new(
                format!("is for another name: {}", plain(presented)),
                "correct the address or the id of the node",
            ),
            CertificateError::UnsupportedSignatureAlgorithmContext { .. }
            | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
                Self::new(
                    "is signed with an unsupported algorithm, such as ECDSA P-521 or SHA-1",
                    "have it signed by a CA with an ECDSA P-256 or P-384, Ed25519 or RSA key",
                )
            }
            CertificateError::Other(error)
                if error.0.downcast_ref() == Some(&webpki::Error::CaUsedAsEndEntity) =>
            {
                Self::marked_as_ca(
                    "have the CA issue one with `basicConstraints=CA:FALSE`, as `qgate cluster \
                     certificates` does for nodes",
                )
            }
            CertificateError::Other(error) => match error.0.downcast_ref::<ForeignCertificate>() {
                Some(ForeignCertificate(problem)) => Self::of_name(problem.clone()),
                None => Self::new(format!("is refused ({})", error.0), "issue a new one"),
            },
            other => Self::new(format!("is refused ({other})"), "issue a new one"),
        }
    }

    /// A CA's certificate in the place of a server's or a client's own.
    pub(crate) fn marked_as_ca(next: &'static str) -> Self {
        let problem = "is marked as a CA (CA:TRUE, the default of `openssl req -x509`), so it \
                       cannot identify a server or a client";
        Self::new(problem, next)
    }

    /// A valid certificate that names the wrong node, or none.
    pub(crate) fn of_name(problem: String) -> Self {
        Self::new(problem, "a certificate must name one node-<id>.<cluster id>.qgate.internal")
    }

    pub(crate) fn without_h2() -> Self {
        Self::new("it does not speak HTTP/2", "only nodes are served on this port")
    }
}

/// Names without the text that rustls puts around them.
fn plain(names: &[String]) -> String {
    let name = |name: &String| name.split('"').nth(1).unwrap_or(name).to_owned();
    names.iter().map(name).collect::<Vec<_>>().join(", ")
}
