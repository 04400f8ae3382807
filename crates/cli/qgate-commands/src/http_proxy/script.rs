//! `qgate proxy run`: runs a program behind the proxy, and says what became of its writes.
//!
//! Invariant: the program keeps its standard streams, and everything else is printed on stderr.

use std::collections::HashSet;
use std::ffi::OsString;
use std::io::{self, Write as _};
use std::os::unix::process::ExitStatusExt as _;
use std::time::Duration;

use proxy::{Listed, Notice, Run};
use qgate_terminal::failure::Failure;
use qgate_terminal::output::harmless;
use qgate_terminal::shell;
use qgate_terminal::signals::StopSignals;
use rustix::process::{Pid, Signal, kill_process};
use tokio::process::{Child, Command};
use tokio::time::sleep;

/// The pause between two requests for new holds.
const NOTICES_PAUSE: Duration = Duration::from_millis(250);
/// Intents that the summary lists of each kind.
const LISTED_MAX: usize = 10;
/// A shell reports a process that a signal has ended as this plus the signal's number.
const SIGNAL_BASE: i32 = 128;

/// Prints each notice of a run once.
struct Printer {
    run: Run,
    printed: HashSet<(String, String)>,
}

/// Runs a program, and returns its exit code. `options` are repeated in the command to resume.
pub(super) async fn run(
    mut run: Run,
    variables: Vec<(&'static str, String)>,
    options: &[String],
    command: &[OsString],
) -> Result<i32, Failure> {
    run.start().await.map_err(Failure::refused)?;
    let mut signals = StopSignals::new()?;
    let spawned = Command::new(&command[0]).args(&command[1..]).envs(variables).spawn();
    let mut child = spawned.map_err(|error| {
        Failure::usage(format!("cannot start {}: {error}", command[0].to_string_lossy()))
    })?;
    // This process may be killed before it prints its summary.
    say(&format!("this is the run {}", run.name()));
    let mut printer = Printer { run, printed: HashSet::new() };
    let status = loop {
        tokio::select! {
            status = child.wait() => break status,
            name = signals.wait() => pass_on(name, &child),
            () = printer.follow() => {}
        }
    };
    let status = status.map_err(|error| Failure::refused(format!("lost the program: {error}")))?;
    tokio::select! {
        () = printer.summarise(options, command) => {}
        _ = signals.wait() => {}
    }
    Ok(status.code().or(status.signal().map(|signal| SIGNAL_BASE + signal)).unwrap_or(1))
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

impl Printer {
    /// Never ends. The program's own requests show if the proxy is down.
    async fn follow(&mut self) {
        loop {
            sleep(NOTICES_PAUSE).await;
            let _ = self.print_notices().await;
        }
    }

    async fn print_notices(&mut self) -> Result<(), String> {
        for Notice { code, message, link } in self.run.notices().await? {
            if self.printed.insert((code, link.clone().unwrap_or_else(|| message.clone()))) {
                say(&message);
                link.inspect(|link| note(&format!("  {}", harmless(link))));
            }
        }
        Ok(())
    }

    async fn summarise(&mut self, options: &[String], command: &[OsString]) {
        let name = self.run.name().to_owned();
        let intents = match self.print_notices().await {
            Ok(()) => self.run.intents().await,
            Err(why) => Err(why),
        };
        // A hold that the program has joined belongs to another run until it is carried out.
        let was_held = self.printed.iter().any(|(code, _)| code == "held");
        match intents {
            Ok(intents) if intents.is_empty() && !was_held => {
                return say(&format!("{name} has no writes"));
            }
            Ok(intents) => {
                let (written, others): (Vec<_>, Vec<_>) =
                    intents.iter().partition(|intent| intent.phase == "succeeded");
                list("written in this run", &written);
                if !others.is_empty() {
                    list("other writes of this run", &others);
                }
            }
            Err(why) => say(&format!("cannot list the writes of {name}: {why}")),
        }
        let words = options.iter().cloned().chain(["--resume".into(), name.clone(), "--".into()]);
        let words = words.map(OsString::from).chain(command.iter().cloned());
        let words: Vec<_> = words.map(|word| shell::word(&word)).collect();
        say(&format!("to resume: qgate proxy run {}", words.join(" ")));
        say(&format!("to undo:   qgate undo --run {name}"));
    }
}

/// Prints the number of some intents, and the newest of them.
fn list(heading: &str, intents: &[&Listed]) {
    say(&format!("{heading}: {}", intents.len()));
    let (earlier, newest) = intents.split_at(intents.len().saturating_sub(LISTED_MAX));
    if !earlier.is_empty() {
        note(&format!("  {} earlier ones, and then", earlier.len()));
    }
    for Listed { id, phase, resource, title, .. } in newest {
        note(&harmless(&format!("  {id}  {phase}  {resource}  {title}")));
    }
}

fn say(text: &str) {
    note(&format!("qgate: {}", harmless(text)));
}

/// Prints a line in one write, so that the program's own output cannot divide it.
fn note(text: &str) {
    let _ = io::stderr().write_all(format!("{text}\n").as_bytes());
}
