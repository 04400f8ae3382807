//! Reads a certificate: the node it names, when it expires, whether it is a CA's.
//!
//! Nothing here verifies trust: that is done elsewhere, and first.
//! Invariant: a certificate gives a node's name only if it names one node, in canonical spelling,
//! and nothing else in the domain of nodes, so no certificate is valid for two nodes or a wildcard.

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use x509_parser::certificate::X509Certificate;
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::FromDer as _;
use x509_parser::time::ASN1Time;

use crate::name::{NodeName, is_in_domain};

/// When a certificate in DER expires, in seconds since 1970; `None` if it is malformed.
#[must_use]
pub fn expiry_of(certificate: &[u8]) -> Option<u64> {
    Contents::read(&certificate.into()).ok().map(|contents| contents.ends_at)
}

/// The node that the first certificate in a PEM text names.
///
/// # Errors
/// What is wrong with the certificate.
pub fn node_name_in(pem: &[u8]) -> Result<NodeName, String> {
    node_of(&CertificateDer::from_pem_slice(pem).map_err(|_| "is not a certificate in PEM")?)
}

/// The parts of a certificate that we use.
pub(crate) struct Contents {
    /// DNS names in the domain of nodes, as they are spelled.
    node_names: Vec<String>,
    /// The common name of its subject, if it has exactly one.
    pub(crate) common_name: Option<String>,
    /// It is a CA certificate.
    pub(crate) is_authority: bool,
    /// When it expires, in seconds since 1970.
    pub(crate) ends_at: u64,
    /// Its public key, with its algorithm.
    pub(crate) public_key: Vec<u8>,
}

impl Contents {
    /// Reads a certificate.
    ///
    /// # Errors
    /// What is malformed.
    pub(crate) fn read(certificate: &CertificateDer<'_>) -> Result<Self, String> {
        let malformed = || "is malformed".to_owned();
        let (rest, parsed) = X509Certificate::from_der(certificate).map_err(|_| malformed())?;
        if !rest.is_empty() {
            return Err(malformed());
        }
        let mut node_names = Vec::new();
        let names = parsed.subject_alternative_name().map_err(|_| malformed())?;
        for name in names.iter().flat_map(|names| &names.value.general_names) {
            match name {
                GeneralName::DNSName(name) if is_in_domain(name) => {
                    node_names.push((*name).to_owned());
                }
                GeneralName::Invalid(..) => return Err(malformed()),
                _ => {}
            }
        }
        let mut common_names = parsed.subject().iter_common_name();
        let common_name = common_names.next().filter(|_| common_names.next().is_none());
        Ok(Self {
            node_names,
            common_name: common_name.and_then(|name| name.as_str().ok()).map(str::to_owned),
            is_authority: parsed.is_ca(),
            ends_at: parsed.validity().not_after.timestamp().try_into().unwrap_or(0),
            public_key: parsed.public_key().raw.to_vec(),
        })
    }

    /// The node that the certificate is for.
    ///
    /// # Errors
    /// None is named, or more than one, or one in another spelling.
    pub(crate) fn node(&self) -> Result<NodeName, String> {
        match self.node_names.as_slice() {
            [] => Err("names no node".into()),
            [name] => name.parse().map_err(|_| format!("is for {name}, which is not a node name")),
            [first, second, ..] => Err(format!("names more than one node: {first}, {second}")),
        }
    }
}

/// The node that a certificate is for. The certificate has been verified already.
///
/// # Errors
/// What is wrong with it.
pub(crate) fn node_of(certificate: &CertificateDer<'_>) -> Result<NodeName, String> {
    Contents::read(certificate)?.node()
}

/// A time in readable form.
pub(crate) fn shown(unix_s: u64) -> String {
    let time = i64::try_from(unix_s).ok().and_then(|time| ASN1Time::from_timestamp(time).ok());
    let text = time.and_then(|time| time.to_rfc2822().ok());
    text.unwrap_or_else(|| format!("second {unix_s} of unix time"))
}
