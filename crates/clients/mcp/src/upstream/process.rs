//! Starting and ending the process of a server.
//!
//! Invariant: it inherits no key of the gate, and no member of its process group outlives the proxy
//! by more than a few seconds.

use std::ffi::OsString;
use std::process::Stdio;
use std::time::Duration;

#[cfg(target_os = "linux")]
use rustix::process::{DumpableBehavior, set_dumpable_behavior};
use rustix::process::{Pid, Signal, kill_process_group, test_kill_process_group};
use tokio::process::{Child, Command};
use tokio::time::{sleep, timeout};

use crate::error::Error;
use crate::limits::EXIT_WAIT;

/// How often a process group is checked while its members exit.
const GROUP_POLL: Duration = Duration::from_millis(20);

/// Waits for the end of its input, and then ends the group `$1` with pauses of `$2` seconds.
const WATCHDOG: &str =
    r#"read line; sleep "$2"; kill -s TERM -- "-$1" && sleep "$2" && kill -s KILL -- "-$1""#;

/// A program that gets no key of the gate, such as an MCP server.
#[derive(Debug, Clone)]
pub struct ChildCommand {
    /// Its name or path.
    pub program: OsString,
    /// Its arguments.
    pub arguments: Vec<OsString>,
    /// Environment variables that it does not inherit, besides all that begin with `QGATE_`.
    pub hidden: Vec<String>,
}

/// A server that leads a process group of its own, because launchers such as `npx` and `sh -c` do
/// not pass signals on.
pub(super) struct Process {
    pub(super) leader: Child,
    group: Pid,
    /// Ends the group if the proxy is killed, which closes this process's input.
    watchdog: Option<Child>,
}

impl ChildCommand {
    /// Prepares its start, and closes this process to it.
    #[must_use]
    pub fn command(&self) -> Command {
        // Else a process of the same user could read this one's environment and memory in /proc.
        #[cfg(target_os = "linux")]
        if let Err(error) = set_dumpable_behavior(DumpableBehavior::NotDumpable) {
            tracing::warn!(%error, "the MCP server can read the proxy's environment");
        }
        #[cfg(not(target_os = "linux"))]
        tracing::warn!("on this system, the MCP server can read the proxy's environment");
        let mut command = Command::new(&self.program);
        command.env_clear().envs(self.environment()).args(&self.arguments);
        command
    }

    pub(super) fn spawn(&self) -> Result<Process, Error> {
        let mut command = self.command();
        command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped());
        let leader = command.kill_on_drop(true).spawn().map_err(|error| Error {
            what: format!("the MCP server {} cannot start: {error}", self.program.display()),
            next: "check the command after --, and PATH",
        })?;
        let group = leader.id().and_then(|id| Pid::from_raw(id.try_into().ok()?));
        let group = group.expect("a process has an id until it is waited for");
        Ok(Process { leader, group, watchdog: watchdog(group) })
    }

    /// The variables that it inherits.
    pub(crate) fn environment(&self) -> impl Iterator<Item = (OsString, OsString)> {
        std::env::vars_os().filter(|(name, _)| {
            let name = name.to_string_lossy();
            !name.starts_with("QGATE_") && !self.hidden.iter().any(|hidden| *hidden == name)
        })
    }
}

impl Process {
    /// Returns once the leader has failed and its last output has had time to be read. The end of
    /// the output does not show a crash, because a child of the server may keep it open.
    pub(super) async fn crashed(&mut self) {
        // A launcher may exit with success and leave the server running.
        if self.leader.wait().await.is_ok_and(|status| status.success()) {
            return std::future::pending().await;
        }
        sleep(EXIT_WAIT).await;
    }

    /// Ends a server whose input is closed, as the specification says: wait, SIGTERM, SIGKILL.
    /// Returns how its leader ended.
    pub(super) async fn end(mut self) -> String {
        let _ = timeout(EXIT_WAIT, self.leader.wait()).await;
        // Sending a signal fails only if the group is empty.
        if kill_process_group(self.group, Signal::TERM).is_ok()
            && timeout(EXIT_WAIT, self.emptied()).await.is_err()
        {
            let _ = kill_process_group(self.group, Signal::KILL);
        }
        if let Some(watchdog) = &mut self.watchdog {
            let _ = watchdog.kill().await;
        }
        // The leader may have moved to another group.
        let _ = self.leader.start_kill();
        match self.leader.wait().await {
            Ok(status) => status.to_string(),
            Err(error) => error.to_string(),
        }
    }

    async fn emptied(&mut self) {
        let _ = self.leader.wait().await;
        while test_kill_process_group(self.group).is_ok() {
            sleep(GROUP_POLL).await;
        }
    }
}

fn watchdog(group: Pid) -> Option<Child> {
    let mut command = Command::new("/bin/sh");
    command.args(["-c", WATCHDOG, "qgate-watchdog"]);
    command.arg(group.as_raw_nonzero().to_string()).arg(EXIT_WAIT.as_secs().to_string());
    // In a group of its own, it survives a client that kills the proxy's whole group.
    command.env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path))).process_group(0);
    let started = command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    let warn = |error: &std::io::Error| {
        tracing::warn!(%error, "/bin/sh cannot start; the MCP server may outlive a killed proxy");
    };
    started.inspect_err(warn).ok()
}
