//! Options of many commands: the address of the gate, the key, and the output format.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use clap::{Args, ValueEnum};
use client::{Client, Endpoint, FailedAttempt, Settings, TlsFiles};

use crate::connection::{Connection, ConnectionOptions};
use crate::failure::Failure;
use crate::output::{Format, Output, harmless, note};

/// On whose behalf a command sends requests.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Caller {
    /// A person or a script, who is told about retries.
    #[default]
    User,
    /// A measurement or a check, which reports failed requests itself.
    Probe,
    /// An agent, which must not inherit the context of the person who started it.
    Agent,
}

/// How current the answer to a read must be.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum Consistency {
    /// A majority confirms that it has every earlier write
    #[default]
    Linearizable,
    /// The leader's clock stands in for that confirmation
    Lease,
    /// The node answers from its own copy, which may be out of date
    Stale,
}

/// The global options.
#[derive(Debug, Args)]
#[command(next_help_heading = "Global options")]
pub struct Global {
    /// How to reach the gate.
    #[command(flatten)]
    pub options: ConnectionOptions,
    /// String of your choice that makes a change safe to retry: the same command with the same
    /// string takes effect only once, e.g. import-2026-11-22
    #[arg(long, global = true, value_name = "KEY", value_parser = header_text)]
    pub idempotency_key: Option<String>,
    /// How current the data that a command reads must be, e.g. stale to read without a majority of
    /// the nodes
    #[arg(long, global = true, value_name = "LEVEL", default_value = "linearizable")]
    pub consistency: Consistency,
    /// Output format, e.g. json
    #[arg(short, long, global = true, value_name = "FORMAT", default_value = "table")]
    output: Format,
    /// Short for `--output json`
    #[arg(long, global = true, conflicts_with = "output")]
    json: bool,
    /// On whose behalf the command calls the gate.
    #[arg(skip)]
    pub caller: Caller,
    #[arg(skip)]
    connection: OnceLock<Result<Connection, Failure>>,
}

impl Global {
    /// The output format.
    pub fn output(&self) -> Output {
        Output::new(if self.json { Format::Json } else { self.output })
    }

    /// A client of the named endpoints.
    ///
    /// # Errors
    /// Invalid endpoints or an invalid key.
    pub fn client(&self) -> Result<Client, Failure> {
        self.client_of(self.endpoints()?)
    }

    /// The named endpoints, in order.
    ///
    /// # Errors
    /// Invalid endpoints.
    pub fn endpoints(&self) -> Result<Vec<Endpoint>, Failure> {
        self.connection()?.values.endpoints()
    }

    /// A client with the named key that asks these endpoints.
    ///
    /// # Errors
    /// An invalid key.
    pub fn client_of(&self, endpoints: Vec<Endpoint>) -> Result<Client, Failure> {
        Ok(Client::new(self.settings(endpoints)?)?)
    }

    /// A client of something that is no gate, and must not see the key.
    ///
    /// # Errors
    /// Unusable TLS files.
    pub fn client_without_key(&self, endpoint: Endpoint) -> Result<Client, Failure> {
        Ok(Client::new(Settings { key: None, ..self.settings(vec![endpoint])? })?)
    }

    /// A client that authenticates with this in place of the API key.
    ///
    /// # Errors
    /// As [`Global::client`].
    pub fn client_as(&self, token: String) -> Result<Client, Failure> {
        Ok(Client::new(self.settings(self.endpoints()?)?.with_key(token))?)
    }

    /// A client with this request timeout.
    ///
    /// # Errors
    /// As [`Global::client`].
    pub fn client_within(&self, deadline: Duration) -> Result<Client, Failure> {
        let deadline = Some(deadline);
        Ok(Client::new(Settings { deadline, ..self.settings(self.endpoints()?)? })?)
    }

    /// The files for `https` endpoints.
    pub fn tls(&self) -> Result<TlsFiles, Failure> {
        Ok(self.connection()?.values.tls())
    }

    /// Resolved on first use, so that offline commands never read the file of contexts.
    pub fn connection(&self) -> Result<&Connection, Failure> {
        let resolve = || match self.caller {
            Caller::Agent => self.options.resolve_explicit(),
            Caller::User | Caller::Probe => self.options.resolve(self.output()),
        };
        self.connection.get_or_init(resolve).as_ref().map_err(Failure::clone)
    }

    fn settings(&self, endpoints: Vec<Endpoint>) -> Result<Settings, Failure> {
        let mut settings = Settings::new(endpoints);
        settings.key = self.connection()?.values.key.clone().filter(|key| !key.is_empty());
        settings.idempotency_key.clone_from(&self.idempotency_key);
        settings.tls = self.tls()?;
        settings.channel = Some("cli");
        settings.consistency = match self.consistency {
            Consistency::Linearizable => None,
            _ if self.caller != Caller::User => {
                return Err(Failure::usage("this command must not rely on old data")
                    .next("leave out --consistency"));
            }
            Consistency::Lease => Some("lease"),
            Consistency::Stale => Some("stale"),
        };
        if self.caller == Caller::User && !self.output().is_json() {
            settings.on_retry = report_retry;
        }
        Ok(settings)
    }
}

/// Explains a delay, once for each endpoint and reason.
fn report_retry(FailedAttempt { endpoint, what, .. }: &FailedAttempt) {
    static REPORTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let text = harmless(&format!("warning: {endpoint}: {what}, retrying"));
    if REPORTED.lock().is_ok_and(|mut reported| reported.insert(text.clone())) {
        note(&text);
    }
}

/// An intent by its id.
#[derive(Debug, Args)]
pub struct IntentRef {
    /// Id of the intent, e.g. int_2c2846cac3071a90
    #[arg(value_name = "INTENT", value_parser = intent_id)]
    pub id: String,
}

/// A principal by its name or id.
#[derive(Debug, Args)]
pub struct AgentRef {
    /// Name or id of the agent or person, e.g. crm-bot
    #[arg(value_name = "AGENT")]
    pub id: String,
}

/// A directory of policies.
#[derive(Debug, Args)]
pub struct PolicyDirectory {
    /// Directory with the policy files (`*.yaml` and `*.yml`), including subdirectories,
    /// e.g. ./policies
    #[arg(value_name = "DIR")]
    pub directory: PathBuf,
}

/// A parser of intent ids.
pub fn intent_id(text: &str) -> Result<String, String> {
    text.parse::<types::IntentId>().map(|id| id.to_string()).map_err(|error| error.to_string())
}

/// What an HTTP header can carry.
fn header_text(text: &str) -> Result<String, String> {
    let visible = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic());
    if visible { Ok(text.to_owned()) } else { Err("write it without spaces, in ASCII".into()) }
}
