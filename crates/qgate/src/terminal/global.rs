//! Options of many commands: the address of the gate, the key, and the output format.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use client::{Client, Endpoint, Settings, TlsFiles};

use crate::terminal::failure::Failure;
use crate::terminal::output::{Format, Output};

/// The address of `qgate dev`.
const ENDPOINT_DEFAULT: &str = "http://127.0.0.1:4000";

/// The global options.
#[derive(Debug, Args)]
#[command(next_help_heading = "Global options")]
pub(crate) struct Global {
    /// Nodes to ask, the first that answers is used, e.g. http://10.0.0.1:4000,http://10.0.0.2:4000
    #[arg(
        long, global = true, env = "QGATE_ENDPOINT", value_name = "URL,...",
        default_value = ENDPOINT_DEFAULT
    )]
    endpoint: String,
    /// API key, e.g. gate_sk_... ; better in the environment, hidden from other users
    #[arg(long, global = true, env = "QGATE_API_KEY", value_name = "KEY", hide_env_values = true)]
    pub(crate) key: Option<String>,
    /// CAs that https endpoints are verified with, in place of the system's, e.g. ca.pem
    #[arg(long, global = true, env = "QGATE_CA_FILE", value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// Certificate that this client shows to https endpoints, e.g. client.pem
    #[arg(long, global = true, env = "QGATE_CLIENT_CERTIFICATE", value_name = "FILE")]
    client_certificate: Option<PathBuf>,
    /// Its private key, if that is in another file, e.g. client.key
    #[arg(long, global = true, env = "QGATE_CLIENT_KEY", value_name = "FILE")]
    client_key: Option<PathBuf>,
    /// The same command with the same key takes effect once, however often it is run,
    /// e.g. import-2026-11-22
    #[arg(long, global = true, value_name = "KEY", value_parser = header_text)]
    pub(crate) idempotency_key: Option<String>,
    /// Output format, e.g. json
    #[arg(long, global = true, value_name = "FORMAT", default_value = "table")]
    output: Format,
}

impl Global {
    /// The output format.
    pub(crate) fn output(&self) -> Output {
        Output::new(self.output)
    }

    /// A client of the named endpoints.
    ///
    /// # Errors
    /// Invalid endpoints or an invalid key.
    pub(crate) fn client(&self) -> Result<Client, Failure> {
        self.client_of(self.endpoints()?)
    }

    /// The named endpoints, in order.
    ///
    /// # Errors
    /// Invalid endpoints.
    pub(crate) fn endpoints(&self) -> Result<Vec<Endpoint>, Failure> {
        Ok(Endpoint::list(&self.endpoint).map_err(client::Error::from)?)
    }

    /// A client with the named key that asks these endpoints.
    ///
    /// # Errors
    /// An invalid key.
    pub(crate) fn client_of(&self, endpoints: Vec<Endpoint>) -> Result<Client, Failure> {
        Ok(Client::new(self.settings(endpoints))?)
    }

    /// A client of something that is no gate, and must not see the key.
    ///
    /// # Errors
    /// Unusable TLS files.
    pub(crate) fn client_without_key(&self, endpoint: Endpoint) -> Result<Client, Failure> {
        Ok(Client::new(Settings { key: None, ..self.settings(vec![endpoint]) })?)
    }

    /// A client that authenticates with this in place of the API key.
    ///
    /// # Errors
    /// As [`Global::client`].
    pub(crate) fn client_as(&self, token: String) -> Result<Client, Failure> {
        Ok(Client::new(self.settings(self.endpoints()?).with_key(token))?)
    }

    /// A client with this request timeout.
    ///
    /// # Errors
    /// As [`Global::client`].
    pub(crate) fn client_within(&self, deadline: Duration) -> Result<Client, Failure> {
        Ok(Client::new(Settings { deadline, ..self.settings(self.endpoints()?) })?)
    }

    fn settings(&self, endpoints: Vec<Endpoint>) -> Settings {
        let mut settings = Settings::new(endpoints);
        settings.key = self.key.clone().filter(|key| !key.is_empty());
        settings.idempotency_key.clone_from(&self.idempotency_key);
        settings.tls = self.tls();
        settings.channel = Some("cli");
        settings
    }

    /// The files for `https` endpoints.
    pub(crate) fn tls(&self) -> TlsFiles {
        let with_key = |certificate: &PathBuf| {
            (certificate.clone(), self.client_key.as_ref().unwrap_or(certificate).clone())
        };
        TlsFiles {
            ca: self.ca_file.clone(),
            identity: self.client_certificate.as_ref().map(with_key),
        }
    }
}

/// An intent by its id.
#[derive(Debug, Args)]
pub(crate) struct IntentRef {
    /// Id of the intent, e.g. int_2c2846cac3071a90
    #[arg(value_name = "INTENT", value_parser = intent_id)]
    pub(crate) id: String,
}

/// A principal by its id.
#[derive(Debug, Args)]
pub(crate) struct AgentRef {
    /// Id of the agent or person, e.g. agt_45c0f6b0910eccd2
    #[arg(value_name = "AGENT", value_parser = agent_id)]
    pub(crate) id: String,
}

/// A directory of policies.
#[derive(Debug, Args)]
pub(crate) struct PolicyDirectory {
    /// Directory of policies: its *.yaml and *.yml, also in folders, e.g. policies
    #[arg(value_name = "DIR")]
    pub(crate) directory: PathBuf,
}

pub(crate) fn intent_id(text: &str) -> Result<String, String> {
    text.parse::<types::IntentId>().map(|id| id.to_string()).map_err(|error| error.to_string())
}

pub(crate) fn agent_id(text: &str) -> Result<String, String> {
    text.parse::<types::AgentId>().map(|id| id.to_string()).map_err(|error| error.to_string())
}

/// What an HTTP header can carry.
fn header_text(text: &str) -> Result<String, String> {
    let visible = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic());
    if visible { Ok(text.to_owned()) } else { Err("write it without spaces, in ASCII".into()) }
}
