//! Starting and ending the process of a server.
//!
//! Invariant: it inherits no key of the gate.

use std::ffi::OsString;
use std::process::Stdio;

use rustix::process::{DumpableBehavior, Pid, Signal, kill_process, set_dumpable_behavior};
use tokio::process::{Child, Command};
use tokio::time::timeout;

use crate::error::Error;
use crate::limits::EXIT_WAIT;

/// A program that speaks MCP on its standard streams.
#[derive(Debug, Clone)]
pub struct ChildCommand {
    /// Its name or path.
    pub program: OsString,
    /// Its arguments.
    pub arguments: Vec<OsString>,
    /// Environment variables that it does not inherit, besides all that begin with `QGATE_`.
    pub hidden: Vec<String>,
}

impl ChildCommand {
    pub(super) fn spawn(&self) -> Result<Child, Error> {
        // Else a process of the same user could read this one's environment and memory in /proc.
        if let Err(error) = set_dumpable_behavior(DumpableBehavior::NotDumpable) {
            tracing::warn!(%error, "the MCP server can read the proxy's environment");
        }
        let mut command = Command::new(&self.program);
        for (name, _) in std::env::vars_os() {
            let text = name.to_string_lossy();
            if text.starts_with("QGATE_") || self.hidden.iter().any(|hidden| *hidden == text) {
                command.env_remove(&name);
            }
        }
        command.args(&self.arguments).stdin(Stdio::piped()).stdout(Stdio::piped());
        command.kill_on_drop(true).spawn().map_err(|error| Error {
            what: format!("the MCP server {} cannot start: {error}", self.program.display()),
            next: "check the command after --, and PATH",
        })
    }
}

/// Ends a process whose input is closed, as the specification says: wait, SIGTERM, SIGKILL.
pub(super) async fn end(mut process: Child) -> String {
    if timeout(EXIT_WAIT, process.wait()).await.is_err() {
        // A failure means that it has just exited.
        if let Some(pid) = process.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
            let _ = kill_process(pid, Signal::TERM);
        }
        if timeout(EXIT_WAIT, process.wait()).await.is_err() {
            let _ = process.start_kill();
        }
    }
    match process.wait().await {
        Ok(status) => status.to_string(),
        Err(error) => error.to_string(),
    }
}
