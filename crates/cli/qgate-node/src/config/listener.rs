//! The configuration of a listener for callers: `http`, `grpc` or `metrics`.
//!
//! Invariant: beyond this machine it speaks TLS, or says that something in front of it does.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use qgate_terminal::failure::Failure;
use serde::Deserialize;
use serde_json::json;

/// The settings of `http`, `grpc` and `metrics`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(title = "Listener")]
pub struct Http {
    /// The IP address and port to listen on. Two listeners cannot use the same address and port.
    #[schemars(extend("format" = "socket-address"))]
    pub listen: SocketAddr,
    /// The `host:port` at which clients reach the node, as shown by `qgate cluster status -o wide`.
    /// The default is the value of `listen`. This key is ignored in `grpc` and `metrics`.
    #[serde(default)]
    pub advertise: Option<String>,
    /// Whether to allow unencrypted connections on a non-loopback address, for use behind a proxy
    /// that terminates TLS. It cannot be combined with `tls`.
    #[serde(default)]
    pub plaintext: bool,
    /// The TLS settings for client connections. Unless you set `tls` or `plaintext`, `listen` must
    /// be a loopback address.
    pub tls: Option<ListenerTls>,
}

/// PEM files, relative to the configuration file; reloaded while the node runs.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListenerTls {
    /// The PEM file with the certificate and its chain.
    pub certificate: PathBuf,
    /// The PEM file with the certificate's private key.
    pub key: PathBuf,
    /// The PEM file with the authorities whose client certificates are accepted.
    pub client_ca: Option<PathBuf>,
    /// Whether to refuse callers without a client certificate. It requires `client_ca`.
    #[serde(default)]
    pub require_client_certificate: bool,
}

impl Http {
    /// Makes its paths absolute.
    pub(super) fn resolve(&mut self, base: &Path) {
        let Some(tls) = &mut self.tls else { return };
        for file in [&mut tls.certificate, &mut tls.key].into_iter().chain(&mut tls.client_ca) {
            *file = base.join(&file);
        }
    }

    pub(super) fn check(&self, name: &str) -> Result<(), String> {
        let listen = self.listen;
        match &self.tls {
            None if !self.plaintext && !listen.ip().is_loopback() => Err(format!(
                "{name}.listen is {listen}, which other machines reach, and {name} serves plain \
                 text; add `tls`, listen on 127.0.0.1, or set `plaintext: true` if TLS ends in \
                 front of it"
            )),
            Some(_) if self.plaintext => {
                Err(format!("{name} has both `tls` and `plaintext: true`; remove one of them"))
            }
            Some(ListenerTls { client_ca: None, require_client_certificate: true, .. }) => {
                Err(format!("{name}.tls.require_client_certificate needs `client_ca`"))
            }
            _ => Ok(()),
        }
    }

    /// JSON is YAML, and paths may hold any character.
    pub(super) fn to_yaml(&self) -> String {
        let mut all = json!({ "listen": self.listen.to_string(), "plaintext": self.plaintext });
        if let Some(advertise) = &self.advertise {
            all["advertise"] = advertise.as_str().into();
        }
        if let Some(tls) = &self.tls {
            all["tls"] = json!({
                "certificate": tls.certificate.to_string_lossy(),
                "key": tls.key.to_string_lossy(),
                "client_ca": tls.client_ca.as_deref().map(Path::to_string_lossy),
                "require_client_certificate": tls.require_client_certificate,
            });
        }
        all.to_string()
    }

    /// Reads its certificate, if it has one.
    ///
    /// # Errors
    /// Which file cannot be used, and why.
    pub(crate) fn certificate(
        &self,
        name: &'static str,
    ) -> Result<Option<Arc<tls::ListenerTls>>, Failure> {
        let Some(ListenerTls { certificate, key, client_ca, require_client_certificate }) =
            self.tls.clone()
        else {
            return Ok(None);
        };
        let requires_client = require_client_certificate;
        let files = tls::ListenerFiles { certificate, key, client_ca, requires_client };
        let loaded = tls::ListenerTls::load(name, files);
        loaded.map(Some).map_err(|error| Failure::refused(format!("{name}.tls: {error}")))
    }
}
