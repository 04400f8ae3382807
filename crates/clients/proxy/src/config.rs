//! The proxy's configuration file.
//!
//! Invariant: the file names where secrets are, and never has their values.

use std::collections::BTreeMap;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use hyper::http::uri::Authority;
use outbound::{AddressRule, Roots, Secret, SecretDeclaration, Secrets, ValueSource};
use serde::Deserialize;
use serde_json::json;

use crate::service::{Service, ServiceEntry};
use crate::token_files::TokenFiles;

const DEFAULT_PORT: u16 = 4012;
/// The places in the source of a secret that can name an environment variable.
const VARIABLES: [&str; 4] = [
    "/env",
    "/oauth2/client_secret/env",
    "/oauth2/jwt_bearer/key/env",
    "/oauth2/refresh_token/env",
];

/// A checked configuration.
pub struct Config {
    /// The directory that paths are relative to.
    pub(crate) base: PathBuf,
    pub(crate) listen: SocketAddr,
    pub(crate) ca_dir: PathBuf,
    pub(crate) names: Vec<String>,
    pub(crate) lease: Duration,
    pub(crate) expires_in: Duration,
    pub(crate) pass_through: Vec<Host>,
    pub(crate) clients: BTreeMap<String, ClientEntry>,
    pub(crate) services: Vec<Service>,
    outbound: Outbound,
    secrets: BTreeMap<String, Secret>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct File {
    listen: Option<SocketAddr>,
    ca_dir: Option<PathBuf>,
    names: Vec<String>,
    lease: Option<String>,
    expires_in: Option<String>,
    pass_through: Vec<Host>,
    outbound: Outbound,
    secrets: BTreeMap<String, Secret>,
    clients: BTreeMap<String, ClientEntry>,
    services: BTreeMap<String, ServiceEntry>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Outbound {
    allow: Vec<String>,
    ca_file: Option<PathBuf>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClientEntry {
    pub(crate) token: ValueSource,
    pub(crate) api_key: ValueSource,
}

/// A host's name or address in lower case, and its port.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Host {
    pub(crate) name: String,
    pub(crate) port: u16,
}

impl Config {
    /// Reads and checks the file, but reads no secret.
    ///
    /// # Errors
    /// What is wrong, with the key or the line.
    pub fn load(path: &Path) -> Result<Self, String> {
        let read = || {
            let text = read_text(path)?;
            let mut base = std::path::absolute(path).map_err(|error| error.to_string())?;
            base.pop();
            Self::new(serde_yaml::from_str(&text).map_err(|error| error.to_string())?, base)
        };
        read().map_err(|why| format!("{}: {why}", path.display()))
    }

    /// The name of its client, if it has only one.
    #[must_use]
    pub fn only_client(&self) -> Option<&str> {
        self.clients.keys().next().filter(|_| self.clients.len() == 1).map(String::as_str)
    }

    /// The environment variables from which it reads secrets, tokens and API keys.
    #[must_use]
    pub fn secret_variables(&self) -> Vec<String> {
        let of_clients = self.clients.values().flat_map(|it| [json!(it.token), json!(it.api_key)]);
        let sources = self.secrets.values().map(|secret| json!(secret)).chain(of_clients);
        let names = sources.flat_map(|source| {
            VARIABLES.map(|place| source.pointer(place)?.as_str().map(str::to_owned))
        });
        names.flatten().collect()
    }

    /// The client that calls services, and the secrets for their credentials.
    pub(crate) fn egress(&self) -> Result<(Arc<outbound::Client>, Secrets), String> {
        let addresses = AddressRule::new(&self.outbound.allow)
            .map_err(|why| format!("outbound.allow: {why}"))?;
        for Service { name, origin, .. } in &self.services {
            outbound::check_url(origin, &addresses)
                .map_err(|why| format!("services.{name}.origin: {why}"))?;
        }
        let mut roots = Roots::of_platform();
        if let Some(file) = &self.outbound.ca_file {
            let pem = fs::read(self.base.join(file)).map_err(|error| error.to_string());
            pem.and_then(|pem| roots.add_pem(&pem))
                .map_err(|why| format!("outbound.ca_file: {why}"))?;
        }
        let mut declared = Vec::new();
        for (name, secret) in &self.secrets {
            if !secret.namespaces.is_empty() {
                return Err(format!("secrets.{name}: remove `namespaces`, which only nodes have"));
            }
            declared.push(SecretDeclaration {
                name: name.clone(),
                source: secret.source(&self.base).map_err(|why| format!("secrets.{name}{why}"))?,
                namespaces: Vec::new(),
                hosts: secret.hosts.clone(),
            });
        }
        let secrets = Secrets::new(declared).map_err(|error| error.to_string())?;
        for Service { name, host, credentials, .. } in &self.services {
            for text in credentials.values() {
                for secret in types::destination::secret_names(text) {
                    if !self.secrets.contains_key(secret)
                        || secrets.check_host(text, &host.name).is_err()
                    {
                        return Err(format!(
                            "services.{name}: `secrets.{secret}` must exist, with {} in `hosts`",
                            host.name
                        ));
                    }
                }
            }
        }
        let client = Arc::new(outbound::Client::new(addresses, roots));
        let secrets = secrets.asked_with(client.clone());
        secrets.store_tokens_in(Arc::new(TokenFiles::new(self.ca_dir.join("tokens"))));
        Ok((client, secrets))
    }

    fn new(file: File, base: PathBuf) -> Result<Self, String> {
        if file.clients.is_empty() || file.services.is_empty() {
            return Err("list at least one entry under `clients`, and one under `services`".into());
        }
        if let Some(name) = file.clients.keys().find(|name| !is_plain(name)) {
            return Err(format!("clients.{name}: a name has only letters, digits, `_` and `-`"));
        }
        let expires_in = duration("expires_in", file.expires_in, 3 * 86_400, 1..=30 * 86_400)?;
        let (mut services, mut hosts) = (Vec::new(), Vec::new());
        for (name, entry) in file.services {
            let service = Service::new(&name, entry, &base)
                .map_err(|why| format!("services.{name}: {why}"))?;
            if let Some(alias) = service.aliases.iter().find(|alias| hosts.contains(*alias)) {
                return Err(format!(
                    "services.{name}: another service has the host {}",
                    alias.name
                ));
            }
            hosts.extend(service.aliases.iter().chain([&service.host]).cloned());
            services.push(service);
        }
        Ok(Self {
            listen: file.listen.unwrap_or((Ipv4Addr::LOCALHOST, DEFAULT_PORT).into()),
            ca_dir: base.join(file.ca_dir.unwrap_or_else(|| "proxy-ca".into())),
            base,
            names: file.names,
            lease: duration("lease", file.lease, 30, 5..=900)?,
            expires_in,
            pass_through: file.pass_through,
            clients: file.clients,
            services,
            outbound: file.outbound,
            secrets: file.secrets,
        })
    }
}

impl Host {
    pub(crate) fn new(authority: &Authority, default_port: u16) -> Self {
        let name = authority.host().trim_matches(['[', ']']).trim_end_matches('.');
        Self { name: name.to_ascii_lowercase(), port: authority.port_u16().unwrap_or(default_port) }
    }
}

impl TryFrom<String> for Host {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let authority = text.parse::<Authority>().ok();
        let valid = authority.filter(|found| found.host() == text || found.port().is_some());
        valid
            .map(|found| Self::new(&found, 443))
            .ok_or_else(|| format!("`{text}` is not HOST or HOST:PORT"))
    }
}

/// Reads a file in UTF-8, or in UTF-16 with a byte-order mark, as Windows PowerShell saves it.
///
/// # Errors
/// Why it cannot be read.
pub fn read_text(path: &Path) -> Result<String, String> {
    let bytes = fs::read(path).map_err(|error| error.to_string())?;
    types::text::decode(&bytes).map(String::from).map_err(|fault| fault.to_string())
}

/// Whether a text has 1 to 128 letters, digits, `_` and `-`.
pub(crate) fn is_plain(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-');
    (1..=128).contains(&text.len()) && text.bytes().all(is_plain)
}

pub(crate) fn duration(
    key: &str,
    text: Option<String>,
    default_s: u64,
    range_s: RangeInclusive<u64>,
) -> Result<Duration, String> {
    let Some(text) = text else { return Ok(Duration::from_secs(default_s)) };
    let (min, max) = range_s.into_inner();
    let ms = yaml_reader::duration::parse_ms(&text);
    let ms = ms.filter(|ms| (min * 1_000..=max * 1_000).contains(ms));
    ms.map(Duration::from_millis)
        .ok_or_else(|| format!("{key}: expected a duration from {min}s to {max}s, not `{text}`"))
}
