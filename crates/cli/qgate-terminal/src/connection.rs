//! Chooses the gate and the credentials of a command from flags, variables and contexts.
//!
//! Invariant: a context's key goes only to that context's endpoints. Another API key goes to them
//! only if `--context` and `--key` are both on the command line.

use std::env;
use std::path::PathBuf;

use clap::parser::ValueSource;
use clap::{ArgMatches, Args};

use crate::contexts::{Context, Contexts};
use crate::failure::Failure;
use crate::output::{Output, harmless};

/// The id of `--context NAME`. It differs from that of `intent submit --context JSON`.
pub const CONTEXT_ID: &str = "context_name";

/// The address of `qgate dev`.
const ENDPOINT_DEFAULT: &str = "http://127.0.0.1:4000";

/// The options that say where the gate is and who the caller is.
#[derive(Debug, Args)]
pub struct ConnectionOptions {
    /// Saved context to use, in place of QGATE_CONTEXT or the current one, e.g. production
    #[arg(id = CONTEXT_ID, long = "context", value_name = "NAME")]
    context: Option<String>,
    /// Comma-separated URLs of the gate's nodes, e.g. http://10.0.0.1:4000,http://10.0.0.2:4000.
    /// The first node that answers is used
    #[arg(
        long, global = true, env = "QGATE_ENDPOINT", value_name = "URL,...",
        default_value = ENDPOINT_DEFAULT
    )]
    endpoint: String,
    /// API key. Prefer the environment variable, since other users of the machine can see
    /// command-line arguments, e.g. gate_sk_...
    #[arg(long, global = true, env = "QGATE_API_KEY", value_name = "KEY", hide_env_values = true)]
    key: Option<String>,
    /// File of CA certificates to trust for HTTPS, instead of the system's, e.g. ca.pem
    #[arg(long, global = true, env = "QGATE_CA_FILE", value_name = "FILE")]
    ca_file: Option<PathBuf>,
    /// Client certificate to present to HTTPS endpoints, e.g. client.pem
    #[arg(long, global = true, env = "QGATE_CLIENT_CERTIFICATE", value_name = "FILE")]
    client_certificate: Option<PathBuf>,
    /// Private key of the client certificate, if it is in a separate file, e.g. client.key
    #[arg(long, global = true, env = "QGATE_CLIENT_KEY", value_name = "FILE")]
    client_key: Option<PathBuf>,
    #[arg(skip)]
    has_endpoint: bool,
    /// What was given as a flag.
    #[arg(skip)]
    pub flags: Flags,
}

/// The values that were on the command line, as opposed to in the environment.
#[derive(Debug, Clone, Default)]
pub struct Flags {
    /// The value of `--endpoint`.
    pub endpoint: Option<String>,
    /// The value of `--key`.
    pub key: Option<String>,
    ca_file: Option<PathBuf>,
    client_certificate: Option<PathBuf>,
    client_key: Option<PathBuf>,
}

/// What a command connects with.
#[derive(Debug)]
pub struct Connection {
    /// The saved context that the values come from, if any.
    pub name: Option<String>,
    /// The settings that apply.
    pub values: Context,
}

impl ConnectionOptions {
    /// Records where each value came from, which the derived parser does not keep.
    pub fn read_sources(&mut self, matches: &ArgMatches) {
        let is_flag = |id| matches.value_source(id) == Some(ValueSource::CommandLine);
        let text = |id| matches.get_one::<String>(id).filter(|_| is_flag(id)).cloned();
        let path = |id| matches.get_one::<PathBuf>(id).filter(|_| is_flag(id)).cloned();
        self.flags = Flags {
            endpoint: text("endpoint"),
            key: text("key"),
            ca_file: path("ca_file"),
            client_certificate: path("client_certificate"),
            client_key: path("client_key"),
        };
        self.has_endpoint = matches.value_source("endpoint") != Some(ValueSource::DefaultValue);
        let levels = std::iter::successors(Some(matches), |level| Some(level.subcommand()?.1));
        self.context = levels
            .filter_map(|level| level.try_get_one::<String>(CONTEXT_ID).ok()?)
            .last()
            .cloned();
    }

    /// Whether a flag or a variable gives an endpoint or a key. An empty key counts: a script whose
    /// own variable is unset must not continue with the key of the person who runs it.
    pub fn bypasses_current(&self) -> bool {
        self.has_endpoint || self.key.is_some()
    }

    /// Uses a context only if `--context` names one.
    pub(crate) fn resolve_explicit(&self) -> Result<Connection, Failure> {
        if let Some(name) = &self.context {
            return self.saved(&Contexts::load()?, name);
        }
        let values = Context {
            endpoint: self.endpoint.clone(),
            key: self.key.clone(),
            ca_file: self.ca_file.clone(),
            client_certificate: self.client_certificate.clone(),
            client_key: self.client_key.clone(),
        };
        Ok(Connection { name: None, values })
    }

    /// Also considers `QGATE_CONTEXT` and the current context.
    pub fn resolve(&self, output: Output) -> Result<Connection, Failure> {
        if self.context.is_some() {
            return self.resolve_explicit();
        }
        if let Some(name) = context_variable() {
            if self.bypasses_current() {
                return Err(Failure::usage("QGATE_CONTEXT is set, and so is an endpoint or a key")
                    .next("unset QGATE_CONTEXT, or choose the context with --context"));
            }
            return self.saved(&Contexts::load()?, &name);
        }
        if !self.bypasses_current() {
            let contexts = Contexts::load()?;
            if let Some(name) = &contexts.current {
                return self.saved(&contexts, name);
            }
        } else if !self.has_endpoint
            && let Ok(Contexts { current: Some(name), .. }) = Contexts::load()
        {
            output.remark(&harmless(&format!(
                "warning: a key is set, so this goes to {ENDPOINT_DEFAULT}, not to context `{name}`"
            )));
        }
        self.resolve_explicit()
    }

    fn saved(&self, contexts: &Contexts, name: &str) -> Result<Connection, Failure> {
        let saved = contexts.get(name)?;
        let values = self.flags.clone().apply(saved.clone());
        if let Some(endpoint) = values.endpoint_outside(saved)? {
            let what = format!("{endpoint} is not an endpoint of context `{name}`");
            return Err(Failure::usage(what)
                .next("leave out --context, or add the endpoint with `qgate context set`"));
        }
        Ok(Connection { name: Some(name.to_owned()), values })
    }
}

impl Flags {
    /// Returns the context with these values in place of its own.
    pub fn apply(self, saved: Context) -> Context {
        // The saved private key belongs to the saved certificate.
        let saved_key = saved.client_key.filter(|_| self.client_certificate.is_none());
        Context {
            endpoint: self.endpoint.unwrap_or(saved.endpoint),
            key: self.key.or(saved.key),
            ca_file: self.ca_file.or(saved.ca_file),
            client_certificate: self.client_certificate.or(saved.client_certificate),
            client_key: self.client_key.or(saved_key),
        }
    }
}

/// The context that `QGATE_CONTEXT` names.
pub fn context_variable() -> Option<String> {
    let name = env::var_os("QGATE_CONTEXT").filter(|name| !name.is_empty())?;
    Some(name.to_string_lossy().into_owned())
}
