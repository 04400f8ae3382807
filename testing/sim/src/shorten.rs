//! Runs the simulation in a child process, and after a violation searches for a shorter run that
//! has one too: the same seed, with fewer of its faults.

use std::env;
use std::fs;
use std::io;
use std::process::{Command, ExitCode, Output, Stdio};

use crate::line;

/// Time-out for one run; a simulated minute takes some five seconds.
const RUN_SECONDS_MAX: u64 = 3_600;

/// Assumed number of faults of a run that did not report it.
const FAULTS: u64 = 64;

/// Runs it with the arguments of this process, and some more.
fn once(more: &[&str]) -> io::Result<Output> {
    let asked = env::args_os().skip(1).filter(|argument| argument != "--events");
    // In the process group of this process, so that both are ended together.
    let mut command = Command::new("timeout");
    command
        .arg("--foreground")
        .arg(RUN_SECONDS_MAX.to_string())
        .arg(env::current_exe()?)
        .args(asked)
        .arg("--once");
    command.args(more).stdin(Stdio::null()).stderr(Stdio::inherit());
    command.output()
}

/// Runs it, and after a violation reports how few of its faults are enough, and where the events of
/// that run are.
pub(crate) fn run(faults: Option<u64>, events: bool) -> ExitCode {
    let first = match once(if events { &["--events"] } else { &[] }) {
        Ok(first) => first,
        Err(error) => {
            line(&format!("cannot run: {error}"));
            return ExitCode::FAILURE;
        }
    };
    let text = String::from_utf8_lossy(&first.stdout);
    let (before, last) = text.trim_end().rsplit_once('\n').unwrap_or(("", text.trim_end()));
    if !before.is_empty() {
        line(before);
    }
    line(last);
    if first.status.success() {
        return ExitCode::SUCCESS;
    }
    // A run that proves nothing is not worth shortening.
    if faults.is_none() && last.contains("violation") && !last.contains("it proves nothing") {
        match shortest(faults_of(&text).unwrap_or(FAULTS)) {
            Ok(Some(few)) => line(&few),
            Ok(None) => line("no run with fewer faults has a violation"),
            Err(error) => line(&format!("the search for a shorter run failed: {error}")),
        }
    }
    line(last);
    ExitCode::FAILURE
}

/// The number of faults that a run reported.
fn faults_of(text: &str) -> Option<u64> {
    let counts = text.lines().find(|line| line.contains(" events, "))?;
    let count = counts.split(", ").find_map(|count| count.strip_suffix(" faults"))?;
    count.parse().ok()
}

/// The fewest faults that still gave a violation, by bisection; an even smaller number may give one
/// too.
fn shortest(all: u64) -> io::Result<Option<String>> {
    let (mut less, mut enough) = (0, all);
    // It may need no fault at all.
    let mut middle = 0;
    while less < enough {
        if once(&["--faults", &middle.to_string()])?.status.success() {
            less = middle + 1;
        } else {
            enough = middle;
        }
        middle = less.midpoint(enough.saturating_sub(1));
    }
    if enough == all {
        return Ok(None);
    }
    let number = enough.to_string();
    let events = once(&["--faults", &number, "--events"])?;
    let name = format!("qgate-sim-{}.events", std::process::id());
    let path = env::temp_dir().join(name);
    fs::write(&path, &events.stdout)?;
    let text = String::from_utf8_lossy(&events.stdout);
    // Other events may follow it.
    let what = text.rsplit_once("violation: ").and_then(|(_, what)| what.lines().next());
    let what = what.unwrap_or_default();
    let few = format!("the first {number} of its faults are enough (--faults {number}): {what}");
    Ok(Some(format!("{few}\nevents of that run: {}", path.display())))
}
