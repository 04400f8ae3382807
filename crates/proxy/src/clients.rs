//! The programs that may use the proxy, each as its own agent.
//!
//! Tokens are checked here, so that reads do not need the gate. A client never has its agent's API
//! key, with which it could claim a write and report a false outcome.

use std::collections::BTreeMap;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use calls::{Gate, Keep, Nonces};
use hyper::header::HeaderValue;
use types::Digest;

use crate::agent::Agent;
use crate::config::{Config, is_plain};

/// Separates a token from the name of a run. It needs no escaping in a URL.
pub(crate) const RUN_SEPARATOR: char = '~';
const TOKEN_CHARS_MIN: usize = 16;

/// By the digests of their tokens, so that the time of a comparison says nothing about a token.
pub(crate) struct Clients(BTreeMap<Digest, Arc<Agent>>);

/// An authenticated client.
#[derive(Clone)]
pub(crate) struct Caller {
    pub(crate) agent: Arc<Agent>,
    pub(crate) run: Option<String>,
}

impl Clients {
    pub(crate) async fn load(config: &Config, gate: &client::Client) -> Result<Self, String> {
        let mut clients = BTreeMap::new();
        for (name, entry) in &config.clients {
            let token = token(config, name).await?;
            let invalid = |why: String| format!("clients.{name}.api_key: {why}");
            let api_key = entry.api_key.value(&config.base).await.map_err(invalid)?;
            let agent = Agent::new(Gate {
                client: gate.with_key(&api_key).map_err(|error| invalid(error.to_string()))?,
                prefix: String::new(),
                expires_in: config.expires_in,
                keep: Keep::Result,
                origin_keys: &["http"],
                lease: Some(config.lease),
                nonces: Nonces::default(),
            });
            let is_taken = clients.insert(Digest::of(token.as_bytes()), Arc::new(agent)).is_some();
            if is_taken || token == api_key {
                return Err(format!("clients.{name}.token: use a value that nothing else uses"));
            }
        }
        Ok(Self(clients))
    }

    /// Finds a token in a header: alone, after any scheme, or in Basic credentials.
    pub(crate) fn authenticate(&self, header: &HeaderValue) -> Option<Caller> {
        let text = header.to_str().ok()?;
        let (scheme, credential) = text.rsplit_once(' ').unwrap_or(("", text));
        if !scheme.eq_ignore_ascii_case("basic") {
            return self.find(credential);
        }
        let decoded = STANDARD.decode(credential).ok()?;
        let (user, password) = str::from_utf8(&decoded).ok()?.split_once(':')?;
        self.find(password).or_else(|| self.find(user))
    }

    fn find(&self, credential: &str) -> Option<Caller> {
        let mut parts = credential.splitn(2, RUN_SEPARATOR);
        let agent = self.0.get(&Digest::of(parts.next()?.as_bytes()))?.clone();
        Some(Caller { agent, run: parts.next().map(str::to_owned) })
    }
}

/// Reads a client's token.
pub(crate) async fn token(config: &Config, name: &str) -> Result<String, String> {
    let entry =
        config.clients.get(name).ok_or_else(|| format!("`clients` has no entry `{name}`"))?;
    match entry.token.value(&config.base).await {
        Ok(token) if is_plain(&token) && token.len() >= TOKEN_CHARS_MIN => Ok(token),
        Ok(_) => Err(format!(
            "clients.{name}.token: expected {TOKEN_CHARS_MIN} to 128 letters, digits, `_` and `-`; \
             create one with `openssl rand -hex 24`"
        )),
        Err(why) => Err(format!("clients.{name}.token: {why}")),
    }
}
