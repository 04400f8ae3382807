//! What `qgate proxy run` says about a run: its holds, its writes, and what to do next.
//!
//! Invariant: everything is printed on stderr, and no command is advised that is known to fail.

use std::collections::HashSet;
use std::ffi::OsString;
use std::io::{self, Write as _};
use std::time::Duration;

use proxy::{Advice, Ending, Listed, Notice, Run};
use qgate_terminal::output::harmless;
use qgate_terminal::shell;
use tokio::time::sleep;

pub(super) const ACCEPT_OPTION: &str = "--accept-earlier-writes";
/// The pause between two requests for new holds.
const NOTICES_PAUSE: Duration = Duration::from_millis(250);
/// Intents that the summary lists of each kind.
const LISTED_MAX: usize = 10;

/// Prints each notice of a run once.
pub(super) struct Printer {
    run: Run,
    printed: HashSet<(String, String)>,
}

impl Printer {
    pub(super) fn new(run: Run) -> Self {
        Self { run, printed: HashSet::new() }
    }

    /// Never ends. The program's own requests show if the proxy is down.
    pub(super) async fn follow(&mut self) {
        loop {
            sleep(NOTICES_PAUSE).await;
            let _ = self.print_notices().await;
        }
    }

    pub(super) async fn summarise(
        &mut self,
        ending: &Ending,
        has_succeeded: bool,
        options: &[String],
        command: &[OsString],
    ) {
        let (name, is_job) = (self.run.name().to_owned(), self.run.is_job());
        let intents = match self.print_notices().await {
            Ok(()) => self.run.intents().await,
            Err(why) => Err(why),
        };
        // A hold that the program has joined belongs to another run until it is carried out.
        let was_held = self.printed.iter().any(|(code, _)| code == "held");
        let is_empty = intents.as_ref().is_ok_and(Vec::is_empty) && !was_held;
        match &intents {
            Ok(_) if is_empty => say(&format!("{name} has no writes")),
            Ok(intents) => list_writes(intents, ending),
            Err(why) => say(&format!("cannot list the writes of {name}: {why}")),
        }
        let why_not = ending.why_not.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
        match (is_job, ending.is_finished) {
            (true, true) => say(&format!("the job {name} has finished")),
            (true, false) => say(&format!("the job {name} has not finished{why_not}")),
            (false, _) if is_empty => return,
            (false, _) => {}
        }
        let is_listed = intents.is_ok();
        let intents = intents.unwrap_or_default();
        let has_work_left = match is_job {
            true => !ending.is_finished,
            false => {
                !has_succeeded || !self.printed.is_empty() || intents.iter().any(Listed::is_waiting)
            }
        };
        let advice = if is_listed { self.run.advice(has_work_left).await.ok() } else { None };
        let Some(advice) = advice else {
            // Any command might need the option, or be refused.
            if has_work_left {
                say(&format!(
                    "cannot tell what is left. Once the proxy and the gate answer, a start with \
                     {} goes on, or says what it needs",
                    shell::option(if is_job { "job" } else { "resume" }, &name)
                ));
            }
            return;
        };
        if has_work_left && !ending.is_stuck {
            self.advise_start(&advice, &intents, options, command);
        }
        // An undo also withdraws holds, but the next start of a job would submit them again.
        if advice.has_gate_write || (!is_job && intents.iter().any(Listed::is_waiting)) {
            say(&format!("to undo:   qgate undo {}", shell::option("run", self.run.name())));
        }
    }

    fn advise_start(
        &self,
        advice: &Advice,
        intents: &[Listed],
        options: &[String],
        command: &[OsString],
    ) {
        if let Some(obstacle) = &advice.obstacle {
            return say(obstacle);
        }
        for Listed { id, .. } in intents.iter().filter(|intent| intent.phase == "in_doubt") {
            say(&format!(
                "{id} has an unknown outcome. The next start repeats it if its service honours \
                 idempotency keys, and otherwise says what it needs"
            ));
        }
        let (label, option) =
            if self.run.is_job() { ("to go on:", "job") } else { ("to resume:", "resume") };
        let mut words = [options, &[shell::option(option, self.run.name())]].concat();
        if !advice.unaccepted.is_empty() {
            list("writes that may have followed an error", &advice.unaccepted, LISTED_MAX);
            say("if one of them took back or replaced another write, as a refund does, DO NOT go \
                 on: that other write would count as made. Do what is left under a new name");
            words.push(ACCEPT_OPTION.to_owned());
        }
        words.push("--".to_owned());
        words.extend(command.iter().map(shell::word));
        say(&format!("{label} qgate proxy run {}", words.join(" ")));
        if advice.has_diverged {
            say("or, if the script skips what it has written, give the job a new name");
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
}

fn list_writes(intents: &[Listed], ending: &Ending) {
    let (mut written, others): (Vec<_>, Vec<_>) =
        intents.iter().cloned().partition(|intent| intent.phase == "succeeded");
    list("written in this run", &written, LISTED_MAX);
    if !others.is_empty() {
        list("other writes of this run", &others, LISTED_MAX);
    }
    let revised = Vec::from_iter(written.iter().filter(|intent| intent.is_revised).cloned());
    if !revised.is_empty() {
        list("written with a reviewer's values instead of the program's", &revised, LISTED_MAX);
    }
    let not_repeated: HashSet<_> = ending.not_repeated.iter().collect();
    written.extend(others);
    written.retain(|intent| not_repeated.contains(&intent.id));
    if !written.is_empty() {
        list("earlier writes that this start did not repeat", &written, LISTED_MAX);
    }
}

/// Prints the number of some intents, and the newest `max` of them.
pub(super) fn list(heading: &str, intents: &[Listed], max: usize) {
    say(&format!("{heading}: {}", intents.len()));
    let (earlier, newest) = intents.split_at(intents.len().saturating_sub(max));
    if !earlier.is_empty() {
        note(&format!("  {} earlier ones, and then", earlier.len()));
    }
    for Listed { id, phase, resource, title, .. } in newest {
        note(&harmless(&format!("  {id}  {phase}  {resource}  {title}")));
    }
}

pub(super) fn say(text: &str) {
    note(&format!("qgate: {}", harmless(text)));
}

/// Prints a line in one write, so that the program's own output cannot divide it.
fn note(text: &str) {
    let _ = io::stderr().write_all(format!("{text}\n").as_bytes());
}
