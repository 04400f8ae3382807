//! The options of a proxy.

use std::time::Duration;

use calls::Keep;
use client::Client;

use crate::names::Patterns;

/// How a proxy treats the tools of its server.
#[derive(Clone)]
pub struct ProxySettings {
    /// With the agent's key.
    pub client: Client,
    /// The server's name in resources, `mcp.<name>.<tool>`; a plain name.
    pub name: String,
    /// Names where the server writes and for whom, in place of what its command or URL says.
    pub scope: Option<String>,
    /// The run of calls that name none. Without it, each client has a run of its own.
    pub run: Option<String>,
    /// The agent's key, with which the server's set-up is digested.
    pub key: String,
    /// Arguments that only describe a call. A repeat may word them differently.
    pub labels: Patterns,
    /// When a held call runs.
    pub run_on: RunOn,
    /// What the gate stores of a call that has run.
    pub keep: Keep,
    /// Tools that only read, and are not submitted.
    pub reading: Patterns,
    /// Tools that have changed nothing when they answer with an error.
    pub atomic: Patterns,
    /// The name of the tool that returns the results of held calls.
    pub result_tool: String,
    /// How long a held call waits for its decision.
    pub expires_in: Duration,
    /// How long after the proxy's death a running call is in doubt.
    pub lease: Duration,
}

/// When a held call runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RunOn {
    /// As soon as it is approved.
    Approval,
    /// When the agent repeats it after its approval.
    Repeat,
}
