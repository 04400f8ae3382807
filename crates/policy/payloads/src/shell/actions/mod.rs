//! What a call does, whichever tool makes it: the variable `actions` of conditions, and the
//! targets that belong to an intent's kind.
//!
//! `tools` knows the tools of coding agents, `patch` reads their patches, and `targets` says what a
//! command acts on besides files and hosts. Any other payload is searched for command lines.
//! Invariant: a call that cannot be read is an error, never a shorter list.

mod patch;
mod targets;
#[cfg(test)]
mod tests;
mod tools;

use std::collections::BTreeSet;
use std::fmt;

use policy::resources::KnownPrograms;
use serde_json::{Value, json};

pub use self::patch::{FileChange, changes as patch_changes};
pub use self::targets::TARGET_TYPES;
use self::targets::{ARGUMENT, Target};
pub use self::tools::Tool;
use super::paths::{self, UNKNOWN_DIRECTORY};
use super::wrappers::has;
use super::{Allowance, Command, Unreadable, files, network};

/// The field of an entry that says whether its command is a guess.
pub const GUESSED: &str = "guessed";

/// One command, or one change that a file tool or a patch makes.
#[derive(Debug)]
pub struct Action {
    /// For a change without a command, it has no program.
    command: Command,
    files: Vec<Value>,
    /// Where it may run, as seen from the project.
    directories: Vec<String>,
    targets: Vec<Target>,
}

/// Where the paths of a call start.
#[derive(Debug, Clone)]
pub struct Place {
    /// The directory in which the agent works.
    project: String,
    /// The directory in which this call runs.
    start: String,
}

/// The value of `actions`, or why it is unknown. `programs` are those that the resource declares.
pub fn variable(
    resource: &str,
    payload: &Value,
    metadata: Option<&Value>,
    programs: Option<&KnownPrograms>,
) -> Result<Value, String> {
    let actions = match Tool::find(resource, payload) {
        Some(tool) => tool.actions(payload, metadata, programs),
        None => of_lines(&super::lines(payload), &Place::new(payload, metadata), programs),
    };
    let mut allowance = Allowance::new();
    let entries = actions.and_then(|actions| {
        let entries = actions.into_iter().map(|action| action.into_json(&mut allowance));
        entries.collect::<Result<Value, _>>().map_err(in_line)
    });
    entries.map_err(|why| format!("`actions` is unknown: {why}"))
}

/// The actions of command lines, or why they are unknown.
pub fn of_lines(
    lines: &[impl AsRef<str>],
    place: &Place,
    programs: Option<&KnownPrograms>,
) -> Result<Vec<Action>, String> {
    if lines.is_empty() {
        return Err("the payload is no command line, and no call of a known file tool".into());
    }
    let commands = super::commands_with_guesses(lines, programs).map_err(in_line)?;
    let (mut all, mut allowance) = (Vec::new(), Allowance::new());
    let mut commands = commands.into_iter().peekable();
    while let Some(command) = commands.next() {
        let mut patched = Vec::new();
        // Codex applies the patch itself if a command line calls this program.
        if has("applypatch apply_patch", &command.program) {
            let changes = patch::changes(command.args.first().unwrap_or(&command.input))?;
            patched = of_changes(changes, &command, place, &mut allowance)?;
        }
        let action = Action::new(command, commands.peek(), place, &mut allowance);
        all.push(action.map_err(in_line)?);
        all.append(&mut patched);
    }
    Ok(all)
}

/// The actions of changes that are made where a command runs.
fn of_changes(
    changes: Vec<FileChange<'_>>,
    beside: &Command,
    place: &Place,
    allowance: &mut Allowance,
) -> Result<Vec<Action>, String> {
    let mut all = Vec::new();
    for FileChange { action, path, content } in changes {
        let command = Command {
            input: content,
            via: beside.via.clone(),
            machines: beside.machines.clone(),
            is_guessed: beside.is_guessed,
            is_literal: true,
            is_resolved: true,
            ..Command::default()
        };
        let (mut files, directories) = (Vec::new(), place.directories(beside));
        for directory in &directories {
            let path = paths::join(directory, path);
            allowance.charge(path.len()).map_err(|_| "its paths are too long")?;
            files.push(files::entry(action, &path, &place.project, false));
        }
        let directories = place.relative(&directories);
        all.push(Action { command, files, directories, targets: Vec::new() });
    }
    Ok(all)
}

fn in_line(why: Unreadable) -> String {
    format!("the command line {why}")
}

impl Place {
    /// That of a payload which is no call of a known [`Tool`].
    #[must_use]
    pub fn new(payload: &Value, metadata: Option<&Value>) -> Self {
        let project = super::start(payload, metadata);
        Self { start: project.clone(), project }
    }

    /// The directories in which a command may run.
    fn directories(&self, command: &Command) -> Vec<String> {
        let options = targets::git_directories(command);
        let resolve = |directory: &str| {
            let start = paths::join(&self.start, directory);
            options.iter().fold(start, |from, to| paths::join(&from, to))
        };
        command.state.directories.iter().map(|directory| resolve(directory)).collect()
    }

    fn relative(&self, paths: &[String]) -> Vec<String> {
        paths.iter().map(|path| paths::relative(&self.project, path)).collect()
    }
}

impl Action {
    fn new(
        command: Command,
        next: Option<&Command>,
        place: &Place,
        allowance: &mut Allowance,
    ) -> Result<Self, Unreadable> {
        let files = files::changed(&command, &place.start, &place.project, allowance)?;
        let directories = place.directories(&command);
        let targets = targets::find(&command, next, &directories);
        let names = targets.iter().map(|target| &target.name).chain(&directories);
        names.map(String::len).try_for_each(|bytes| allowance.charge(bytes))?;
        Ok(Self { command, files, directories: place.relative(&directories), targets })
    }

    /// Whether the line says which program or shell code it runs.
    #[must_use]
    pub fn is_resolved(&self) -> bool {
        self.command.is_resolved
    }

    /// Whether something that it acts on is not written out, so that equal text proves nothing.
    #[must_use]
    pub fn hides_target(&self) -> bool {
        let command = &self.command;
        let is_unknown = |path: &str| {
            // A wrapper's own arguments say where it starts its command.
            let rest = path.strip_prefix(UNKNOWN_DIRECTORY).filter(|_| !command.via.is_empty());
            rest.unwrap_or(path).contains(['$', '`'])
        };
        // The path of a file tool is not expanded, so `$` is a letter in it.
        let is_expanded = !command.program.is_empty() || !command.writes.is_empty();
        let mut paths = self.files.iter().filter_map(|file| file["path"].as_str());
        !command.is_resolved
            || paths.any(|path| is_unknown(path) && (is_expanded || path.starts_with('$')))
            || network::hosts(command).iter().any(|host| is_unknown(host))
            || self.targets.iter().any(|target| !target.is_literal && is_unknown(&target.name))
    }

    fn into_json(self, allowance: &mut Allowance) -> Result<Value, Unreadable> {
        let mut entry = super::entry(&self.command, self.files, allowance)?;
        let target = |target: &Target| json!({ "type": target.kind, "name": target.name });
        entry["targets"] = self.targets.iter().map(target).collect();
        entry["directories"] = self.directories.into();
        entry[GUESSED] = self.command.is_guessed.into();
        Ok(entry)
    }
}

/// What people read, and what is equal in actions of one kind: `kubectl apply, host staging`.
impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (arguments, others): (Vec<_>, Vec<_>) =
            self.targets.iter().partition(|target| target.kind == ARGUMENT);
        let mut words = vec![self.command.program.clone(), network::method(&self.command)];
        words.retain(|word| !word.is_empty());
        words.extend(arguments.iter().map(|target| quoted(&target.name)));
        let files: BTreeSet<String> = self.files.iter().map(describe_file).collect();
        let hosts = network::hosts(&self.command);
        let parts = (!words.is_empty()).then(|| words.join(" ")).into_iter();
        let parts = parts.chain(hosts.iter().map(|host| format!("host {}", quoted(host))));
        let others = others.iter().map(|one| format!("{} {}", one.kind, quoted(&one.name)));
        f.write_str(&parts.chain(files).chain(others).collect::<Vec<_>>().join(", "))
    }
}

fn describe_file(file: &Value) -> String {
    let [action, path] = ["action", "path"].map(|name| file[name].as_str().unwrap_or_default());
    format!("{action} {}", quoted(path))
}

/// Keeps one word from reading like several.
fn quoted(word: &str) -> String {
    let is_plain = !word.is_empty() && !word.contains(|it: char| it.is_whitespace() || it == '"');
    if is_plain { word.to_owned() } else { Value::from(word).to_string() }
}
