//! Sinks: receivers that the audit log is streamed to, compiled from a YAML document.
//!
//! Invariant: nothing here says where on a node a file is written; only the node's own
//! configuration does.

use alloc::string::String;
use alloc::vec::Vec;

use minicbor::{Decode, Encode};

use crate::digest::Digest;

/// One sink.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Sink {
    /// Its name.
    #[n(0)]
    pub name: String,
    /// Its address and protocol.
    #[n(1)]
    pub target: SinkTarget,
    /// It receives what is recorded after its creation; else the complete log.
    #[n(2)]
    pub from_now: bool,
    /// SHA-256 of the document as written.
    #[n(3)]
    pub digest: Digest,
    /// The document as written.
    #[cbor(n(4), with = "minicbor::bytes")]
    pub source: Vec<u8>,
}

/// The address and protocol of a sink.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum SinkTarget {
    /// HTTP requests whose bodies are lines of JSON.
    #[n(0)]
    Webhook {
        /// May hold `${secret:NAME}`.
        #[n(0)]
        url: String,
        /// The key that signs requests; one reference to a secret.
        #[n(1)]
        secret: Option<String>,
    },
    /// A syslog server, RFC 5424 over a stream.
    #[n(1)]
    Syslog {
        /// A host name or an IP address; an IPv6 address without brackets.
        #[n(0)]
        host: String,
        /// From 1.
        #[n(1)]
        port: u16,
        /// Under TLS; else in plain text.
        #[n(2)]
        tls: bool,
    },
    /// An OpenTelemetry collector: logs over HTTP, in JSON.
    #[n(2)]
    Otlp {
        /// May hold `${secret:NAME}`.
        #[n(0)]
        url: String,
        /// In the order of the document; values may hold `${secret:NAME}`.
        #[n(1)]
        headers: Vec<(String, String)>,
    },
    /// The file that a node's own configuration names for this sink.
    #[n(3)]
    File,
}

impl SinkTarget {
    /// The document's `kind`.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Webhook { .. } => "webhook",
            Self::Syslog { .. } => "syslog",
            Self::Otlp { .. } => "otlp",
            Self::File => "file",
        }
    }
}

impl Sink {
    /// The URL of its requests, if it is reached over HTTP.
    #[must_use]
    pub fn url(&self) -> Option<&str> {
        match &self.target {
            SinkTarget::Webhook { url, .. } | SinkTarget::Otlp { url, .. } => Some(url),
            SinkTarget::Syslog { .. } | SinkTarget::File => None,
        }
    }

    /// Every text that may refer to a `${secret:NAME}`.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        let (secret, headers): (_, &[(String, String)]) = match &self.target {
            SinkTarget::Webhook { secret, .. } => (secret.as_deref(), &[][..]),
            SinkTarget::Otlp { headers, .. } => (None, headers.as_slice()),
            SinkTarget::Syslog { .. } | SinkTarget::File => (None, &[][..]),
        };
        let headers = headers.iter().map(|(_, value)| value.as_str());
        self.url().into_iter().chain(secret).chain(headers)
    }
}
