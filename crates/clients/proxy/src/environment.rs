//! A run as its program sees it: the variables that send its requests through the proxy, and what
//! the proxy says about it.

use std::time::Duration;

use calls::{Beginning, Listed};
use client::{Client, Endpoint, Request, Settings};
use serde::de::DeserializeOwned;
use serde_json::json;

use crate::certificates::{BUNDLE_FILE, CA_FILE, authority, wget_settings};
use crate::clients::{ATTEMPT_SEPARATOR, FIRST_START, RUN_SEPARATOR, SHARED_START, token};
use crate::config::Config;
use crate::control::PREFIX;
use crate::limits::{CHECK_POLL, JOIN_WAIT};
use crate::notices::{Notice, Page};
use crate::resume::{Advice, Begun, Ending};
use crate::run_name;

const LOOPBACK_NAMES: [&str; 3] = ["localhost", "127.0.0.1", "::1"];
/// How long the proxy may take to answer, and in addition to read all intents of a run.
const ANSWER_WAIT: Duration = Duration::from_secs(3);
const JOURNAL_WAIT: Duration = Duration::from_secs(300);

/// One run of a client.
#[derive(Clone)]
pub struct Run {
    name: String,
    client: String,
    token: String,
    address: String,
    /// Set once the run is resumed.
    attempt: Option<String>,
    /// Its start in the ledger, if the proxy and the gate have named one.
    recorded: Option<String>,
    is_job: bool,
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
        let name = run_name::checked(name)?;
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
        Ok(Self {
            name,
            client,
            token,
            address,
            attempt: None,
            recorded: None,
            is_job: false,
            cursor: None,
            proxy,
        })
    }

    /// Its name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Whether it was begun as a job.
    #[must_use]
    pub fn is_job(&self) -> bool {
        self.is_job
    }

    /// Makes the [variables](Self::environment) those of a start that supersedes all earlier ones.
    ///
    /// # Errors
    /// Why the proxy cannot resume it.
    pub async fn resume(&mut self, how: Beginning) -> Result<Begun, String> {
        // The proxy is first asked without patience, so that a stopped one is reported at once.
        self.notices().await?;
        let request = self.post("resume").query("job", how.is_job.to_string());
        let request = request.query("may_be_new", how.may_be_new.to_string());
        let request = request.query("accepts_writes", how.accepts_writes.to_string());
        let begun = self.ask(request.patience(JOURNAL_WAIT)).await?;
        if let Begun::Started { attempt, recorded, .. } = &begun {
            (self.attempt, self.recorded) = (Some(attempt.clone()), Some(recorded.clone()));
            self.is_job = how.is_job;
            self.proxy = self.proxy.with_key(&self.token()).map_err(|error| error.to_string())?;
        }
        Ok(begun)
    }

    /// Makes the variables those of a program that writes beside the others of the run. If its exit
    /// will be reported, this ends any resumed start at this proxy.
    ///
    /// # Errors
    /// The proxy does not answer, or does not know the token.
    pub async fn join(&mut self, reports_exit: bool) -> Result<(), String> {
        self.notices().await?;
        let request = self.post("join").query("reports_exit", reports_exit.to_string());
        self.recorded = self.ask(request.patience(JOIN_WAIT)).await?;
        Ok(())
    }

    /// Says that no signal had arrived before the job's writes up to the number `checked`. Waits
    /// for further writes, and returns the number of the newest.
    ///
    /// # Errors
    /// The proxy does not answer, or no longer knows this start.
    pub async fn check(&self, checked: u64) -> Result<u64, String> {
        self.ask(self.post("check").query("checked", checked.to_string()).patience(CHECK_POLL))
            .await
    }

    /// Closes the start of a job after a signal.
    ///
    /// # Errors
    /// The proxy does not answer.
    pub async fn interrupt(&self) -> Result<(), String> {
        self.ask(self.post("interrupt")).await
    }

    /// Reports that the program has exited.
    ///
    /// # Errors
    /// The proxy does not answer.
    pub async fn end(&self, has_succeeded: bool) -> Result<Ending, String> {
        let success = self.recorded.as_deref().filter(|_| has_succeeded);
        let request = self.post("end").query_if("success", success).patience(JOURNAL_WAIT);
        self.ask(request).await
    }

    /// What can be done with the run. Without work that is left, this says only if it can be
    /// undone.
    ///
    /// # Errors
    /// The proxy or the gate does not answer.
    pub async fn advice(&self, has_work_left: bool) -> Result<Advice, String> {
        let request = Request::get(&[PREFIX, "runs", &self.name, "advice"])
            .query_if("start", self.recorded.as_deref())
            .query("work_left", has_work_left.to_string());
        self.ask(request.patience(JOURNAL_WAIT)).await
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
        let token = self.token();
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

    /// The client's token with the run and the start.
    fn token(&self) -> String {
        let shared = self.recorded.as_ref().filter(|start| *start != FIRST_START);
        let id = self.attempt.clone().or_else(|| Some(format!("{SHARED_START}{}", shared?)));
        let id = id.map(|id| format!("{ATTEMPT_SEPARATOR}{id}")).unwrap_or_default();
        format!("{}{RUN_SEPARATOR}{}{id}", self.token, run_name::encoded(&self.name))
    }

    fn post(&self, step: &str) -> Request {
        Request::post(&[PREFIX, "runs", &self.name, step], &json!({}))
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
