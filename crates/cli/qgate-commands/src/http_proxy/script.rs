//! `qgate proxy run`: runs a program behind the proxy, and passes on its signals and its exit code.
//!
//! Invariant: the program keeps its standard streams, and inherits no key of the gate or of a
//! service. The exit code is 0 for a job only if the ledger has it as finished.

use std::env;
use std::ffi::OsString;
use std::os::unix::process::ExitStatusExt as _;
use std::pin::pin;
use std::time::Duration;

use mcp::ChildCommand;
use proxy::{Config, Ending, Run};
use qgate_terminal::failure::{Exit, Failure};
use qgate_terminal::signals::StopSignals;
use rustix::process::{Pid, Signal, kill_process};
use tokio::process::{Child, Command};
use tokio::task::yield_now;
use tokio::time::sleep;

use super::summary::{Printer, say};

/// The pause after the proxy could not be asked for the next write of a job.
const CHECK_PAUSE: Duration = Duration::from_millis(250);
/// A shell reports a process that a signal has ended as this plus the signal's number.
const SIGNAL_BASE: i32 = 128;
/// Stands for a secret, because many programs do not start without a key.
const PLACEHOLDER: &str = "kept-by-qgate-proxy";

/// The program of a command line, with the proxy's variables in place of the secrets.
pub(super) fn program(
    words: &[OsString],
    config: &Config,
    variables: Vec<(&str, String)>,
) -> Command {
    let (program, arguments) = (words[0].clone(), words[1..].to_vec());
    let mut program = ChildCommand { program, arguments, hidden: Vec::new() }.command();
    let is_inherited = |name: &String| !name.starts_with("QGATE_") && env::var_os(name).is_some();
    let secrets = config.secret_variables().into_iter().filter(is_inherited);
    program.envs(secrets.map(|name| (name, PLACEHOLDER)));
    program.envs(variables);
    program
}

/// Runs a program, and returns the exit code. `options` are repeated in the command to go on.
pub(super) async fn run(
    run: Run,
    mut program: Command,
    options: &[String],
    command: &[OsString],
) -> Result<i32, Failure> {
    let mut signals = StopSignals::new()?;
    let mut child = program.spawn().map_err(|error| {
        Failure::usage(format!("cannot start {}: {error}", command[0].to_string_lossy()))
    })?;
    // This process may be killed before it prints its summary.
    say(&format!("this is the run {}", run.name()));
    let (mut printer, mut is_interrupted) = (Printer::new(run.clone()), false);
    let status = {
        let (mut notices, mut checks) = (pin!(printer.follow()), pin!(check_writes(&run)));
        loop {
            tokio::select! {
                biased;
                name = signals.wait() => {
                    if run.is_job() {
                        // If this fails, the writes are refused because nobody checks them.
                        is_interrupted = true;
                        let _ = run.interrupt().await;
                    }
                    pass_on(name, &child);
                }
                status = child.wait() => break status,
                () = &mut checks, if run.is_job() && !is_interrupted => {}
                () = &mut notices => {}
            }
        }
    };
    let status = status.map_err(|error| Failure::refused(format!("lost the program: {error}")))?;
    let mut is_finished = false;
    let conclude = async {
        let ending = run.end(status.success() && !is_interrupted).await;
        let ending =
            ending.unwrap_or_else(|why| Ending { why_not: Some(why), ..Ending::default() });
        is_finished = ending.is_finished;
        printer.summarise(&ending, status.success(), options, command).await;
    };
    tokio::select! {
        () = conclude => {}
        _ = signals.wait() => {}
    }
    if status.success() && run.is_job() && !is_finished {
        return Ok(Exit::Refused as i32);
    }
    Ok(status.code().or(status.signal().map(|signal| SIGNAL_BASE + signal)).unwrap_or(1))
}

/// Lets each write of a job go on. It never ends, and its caller polls it only without a signal.
async fn check_writes(run: &Run) {
    let mut checked = 0;
    loop {
        match run.check(checked).await {
            Ok(arrived) => checked = arrived,
            Err(_) => sleep(CHECK_PAUSE).await,
        }
        // A signal that the program has acted on must be seen before its write goes on.
        yield_now().await;
    }
}

fn pass_on(name: &str, child: &Child) {
    let signal = match name {
        "SIGINT" if is_in_foreground() => return,
        "SIGINT" => Signal::INT,
        "SIGHUP" => Signal::HUP,
        _ => Signal::TERM,
    };
    if let Some(pid) = child.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
        let _ = kill_process(pid, signal);
    }
}

/// Whether the terminal sends Ctrl-C to the program too. Many programs end at once at a second one.
#[cfg(target_os = "linux")]
fn is_in_foreground() -> bool {
    let stat = procfs::process::Process::myself().and_then(|process| process.stat());
    stat.is_ok_and(|stat| stat.tpgid == stat.pgrp)
}

#[cfg(not(target_os = "linux"))]
fn is_in_foreground() -> bool {
    std::fs::File::open("/dev/tty").is_ok()
}
