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
use crate::answer::Refusal;
use crate::config::{Config, is_plain};
use crate::notices::Notice;
use crate::resume::Start;
use crate::run_name;

/// Separates a token from the name of a run. It needs no escaping in a URL.
pub(crate) const RUN_SEPARATOR: &str = "~";
/// Separates the name of a resumed run from the id of its attempt.
pub(crate) const ATTEMPT_SEPARATOR: &str = "~resume-";
/// Begins what follows that separator if the program only shares a start of a resumed run.
pub(crate) const SHARED_START: &str = "start-";
/// The start of a run that was never superseded.
pub(crate) const FIRST_START: &str = "0000000000000000";
const TOKEN_CHARS_MIN: usize = 16;

/// By the digests of their tokens, so that the time of a comparison says nothing about a token.
pub(crate) struct Clients(BTreeMap<Digest, Arc<Agent>>);

/// An authenticated client.
#[derive(Clone)]
pub(crate) struct Caller {
    pub(crate) agent: Arc<Agent>,
    pub(crate) token: String,
    pub(crate) run: Option<String>,
    /// Set if the run is resumed.
    pub(crate) attempt: Option<String>,
    /// Its start in the ledger, unless that is the first one.
    pub(crate) start: Option<String>,
}

impl Caller {
    /// The start that it belongs to, if its run is resumed.
    pub(crate) fn resumed(&self) -> Result<Option<Arc<Start>>, Refusal> {
        let run = self.run.as_deref().unwrap_or_default();
        self.attempt.as_ref().map(|id| self.agent.attempts.find(run, id)).transpose()
    }

    /// Closes its start, if that is one of a job.
    pub(crate) fn close_job(&self, why: &str) {
        if let Some(job) = self.resumed().ok().flatten().and_then(|start| start.job.clone()) {
            job.close(why);
        }
    }

    /// Tells `qgate proxy run` of a hold or a refusal.
    pub(crate) fn notify(&self, code: &str, message: &str, intent: Option<&str>) {
        let Some(run) = &self.run else { return };
        let gate = self.agent.gate.client.first_endpoint().to_string();
        let link = intent.map(|id| format!("{}/#/intent/{id}", gate.trim_end_matches('/')));
        let notice = Notice { code: code.to_owned(), message: message.to_owned(), link };
        self.agent.notices.add(run, notice);
    }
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
        let (token, rest) = split(credential, RUN_SEPARATOR);
        let (run, attempt) = rest.map(|rest| split(rest, ATTEMPT_SEPARATOR)).unzip();
        let run = if let Some(run) = run { Some(run_name::decoded(run)?) } else { None };
        let agent = self.0.get(&Digest::of(token.as_bytes()))?.clone();
        let start = attempt.flatten().and_then(|id| id.strip_prefix(SHARED_START));
        let start = start.map(str::to_owned);
        let attempt = attempt.flatten().filter(|_| start.is_none()).map(str::to_owned);
        Some(Caller { agent, token: token.to_owned(), run, attempt, start })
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

fn split<'t>(text: &'t str, separator: &str) -> (&'t str, Option<&'t str>) {
    text.split_once(separator).map_or((text, None), |(head, tail)| (head, Some(tail)))
}
