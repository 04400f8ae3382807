//! A run as its program sees it: the variables that send its requests through the proxy, and what
//! the proxy says about it.

use std::time::Duration;

use calls::Listed;
use client::{Client, Endpoint, Request, Settings};
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::certificates::{BUNDLE_FILE, CA_FILE, authority, wget_settings};
use crate::clients::{ATTEMPT_SEPARATOR, RUN_SEPARATOR, token};
use crate::config::{Config, is_plain};
use crate::control::PREFIX;
use crate::notices::{Notice, Page};

const LOOPBACK_NAMES: [&str; 3] = ["localhost", "127.0.0.1", "::1"];
/// How long the proxy may take to answer, and in addition to read all intents of a run.
const ANSWER_WAIT: Duration = Duration::from_secs(3);
const JOURNAL_WAIT: Duration = Duration::from_secs(300);

/// One run of a client.
pub struct Run {
    name: String,
    client: String,
    token: String,
    address: String,
    /// Set once the run is resumed.
    attempt: Option<String>,
    /// Of the notices that were read.
    cursor: Option<u64>,
    proxy: Client,
}

impl Run {
    /// `address` is where the client reaches the proxy, if that is not the address that the proxy
    /// listens on. This does not call the proxy.
    ///
    /// # Errors
    /// An unknown client, an invalid name or address, or a token that cannot be read.
    pub async fn new(
        config: &Config,
        client: &str,
        name: &str,
        address: Option<&str>,
    ) -> Result<Self, String> {
        if !name.split('.').all(is_plain) {
            return Err("the name of a run has only letters, digits, `_`, `-` and `.`".into());
        }
        if address.is_none() && (config.listen.port() == 0 || config.listen.ip().is_unspecified()) {
            return Err(format!("clients cannot connect to {}; pass --address", config.listen));
        }
        let token = token(config, client).await?;
        let address = address.map_or_else(|| config.listen.to_string(), str::to_owned);
        let endpoints = Endpoint::list(&format!("http://{address}"));
        let endpoints = endpoints.map_err(|error| format!("--address: {error}"))?;
        let settings = Settings { deadline: Some(ANSWER_WAIT), ..Settings::new(endpoints) };
        let proxy = Client::new(settings.with_key(&token)).map_err(|error| error.to_string())?;
        let (name, client) = (name.to_owned(), client.to_owned());
        Ok(Self { name, client, token, address, attempt: None, cursor: None, proxy })
    }

    /// Its name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Makes the [variables](Self::environment) those of another start of the run.
    ///
    /// # Errors
    /// Why the proxy cannot resume it.
    pub async fn resume(&mut self) -> Result<(), String> {
        // The proxy is first asked without patience, so that a stopped one is reported at once.
        self.notices().await?;
        let request = Request::post(&[PREFIX, "runs", &self.name, "attempts"], &json!({}));
        self.attempt = Some(self.ask(request.patience(JOURNAL_WAIT)).await?);
        Ok(())
    }

    /// Prepares for a start of its program. Unless it is resumed, this ends any resumed start.
    ///
    /// # Errors
    /// The proxy does not answer, or does not know the token.
    pub async fn start(&mut self) -> Result<(), String> {
        if self.attempt.is_none() {
            self.ask::<()>(Request::delete(&[PREFIX, "runs", &self.name, "attempts"])).await?;
        }
        self.notices().await.map(drop)
    }

    /// The holds and refusals since the previous call. The first call returns none.
    ///
    /// # Errors
    /// The proxy does not answer, or does not know the token.
    pub async fn notices(&mut self) -> Result<Vec<Notice>, String> {
        let request = Request::get(&[PREFIX, "runs", &self.name, "notices"]);
        let request = request.query_if("after", self.cursor.map(|cursor| cursor.to_string()));
        let Page { notices, next } = self.ask(request).await?;
        self.cursor = Some(next);
        Ok(notices)
    }

    /// The intents of the run, oldest first.
    ///
    /// # Errors
    /// The proxy or the gate does not answer, or there are too many.
    pub async fn intents(&self) -> Result<Vec<Listed>, String> {
        let request = Request::get(&[PREFIX, "runs", &self.name]).patience(JOURNAL_WAIT);
        let listed: Option<_> = self.ask(request).await?;
        listed.ok_or_else(|| "the run has too many writes to list".into())
    }

    /// The variables for the run's program.
    ///
    /// # Errors
    /// The CA cannot be read.
    pub fn environment(&self, config: &Config) -> Result<Vec<(&'static str, String)>, String> {
        let Self { name, client, address, .. } = self;
        let attempt = self.attempt.as_ref().map(|id| format!("{ATTEMPT_SEPARATOR}{id}"));
        let token = format!("{}{RUN_SEPARATOR}{name}{}", self.token, attempt.unwrap_or_default());
        // The agent's user can read the public files, but not the key.
        if !config.ca_dir.join(BUNDLE_FILE).exists() {
            authority(&config.ca_dir)?;
        }
        let url = format!("http://{client}:{token}@{address}");
        let file = |name: &str| config.ca_dir.join(name).display().to_string();
        let mut variables = vec![("HTTPS_PROXY", url.clone()), ("https_proxy", url.clone())];
        if config.services.iter().any(|service| service.origin.starts_with("http:")) {
            variables.extend([("HTTP_PROXY", url.clone()), ("http_proxy", url)]);
        }
        variables.extend([
            ("NO_PROXY", unproxied(config)),
            ("no_proxy", unproxied(config)),
            ("SSL_CERT_FILE", file(BUNDLE_FILE)),
            ("REQUESTS_CA_BUNDLE", file(BUNDLE_FILE)),
            ("CURL_CA_BUNDLE", file(BUNDLE_FILE)),
            ("GIT_SSL_CAINFO", file(BUNDLE_FILE)),
            ("NODE_EXTRA_CA_CERTS", file(CA_FILE)),
            ("NODE_USE_ENV_PROXY", "1".to_owned()),
            ("QGATE_PROXY_TOKEN", token),
            ("QGATE_RUN", name.clone()),
        ]);
        variables.extend(wget_settings(&config.ca_dir).map(|name| ("SYSTEM_WGETRC", file(name))));
        Ok(variables)
    }

    async fn ask<T: DeserializeOwned>(&self, request: Request) -> Result<T, String> {
        let address = &self.address;
        let mut answer = self.proxy.send_raw(request).await.map_err(|error| {
            format!("the proxy at {address} does not answer ({error}); start it with `qgate proxy`")
        })?;
        if !answer.is_success() {
            let message = answer.text("message").unwrap_or("it gave no reason");
            return Err(message.trim_start_matches("Quorum Gate: ").to_owned());
        }
        let result = answer.body.get_mut("result").map(serde_json::Value::take);
        serde_json::from_value(result.unwrap_or_default())
            .map_err(|error| format!("{address} does not answer like the proxy: {error}"))
    }
}

/// The loopback names that no service uses, so that a program still reaches its own servers.
fn unproxied(config: &Config) -> String {
    let hosts = config.services.iter().flat_map(|one| one.aliases.iter().chain([&one.host]));
    let is_free = |name: &&str| hosts.clone().all(|host| host.name != *name);
    LOOPBACK_NAMES.into_iter().filter(is_free).collect::<Vec<_>>().join(",")
}
