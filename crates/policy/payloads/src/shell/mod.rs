//! Command lines as the programs that they run: the variable `shell` of conditions.
//!
//! `quoting` takes the data out of a line, `walk` follows the parser's tree of the rest, and
//! `wrappers` knows the programs that run other programs. `launchers` guesses what unknown ones
//! run. `state` follows `cd` and assignments, and `files`, `network` and `databases` say what a
//! command acts on. `actions` adds the file tools of coding agents.
//! Invariant: a line that cannot be parsed within the limits is an error, never a shorter list.

pub mod actions;
mod command;
mod databases;
mod files;
mod launchers;
pub mod marks;
mod network;
mod options;
mod paths;
mod quoting;
mod state;
#[cfg(test)]
mod target_tests;
#[cfg(test)]
mod tests;
mod walk;
mod wrappers;

use policy::resources::KnownPrograms;
use serde_json::{Map, Value};
use types::limits::{
    SHELL_BYTES_MAX, SHELL_COMMANDS_MAX, SHELL_DEPTH_MAX, SHELL_GROUPS_MAX, SQL_TOKENS_MAX,
};

pub use self::command::Command;
pub use self::databases::UNKNOWN_VERB;
pub use self::files::FILE_ACTIONS;

/// The names of the fields that have command lines.
const FIELDS: [&str; 5] = ["argv", "cmd", "command", "commands", "script"];

/// Why a command line has no list of commands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unreadable {
    /// Its syntax is not understood.
    Syntax,
    /// It exceeds the limit on length.
    TooLong,
    /// It exceeds the limit on nesting.
    TooDeep,
    /// It exceeds the limit on commands.
    TooManyCommands,
    /// It exceeds the limit on groups.
    TooManyGroups,
}

impl core::fmt::Display for Unreadable {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Syntax => write!(f, "cannot be parsed as Bash"),
            Self::TooLong => write!(f, "is too long"),
            Self::TooDeep => write!(f, "has more than {SHELL_DEPTH_MAX} levels"),
            Self::TooManyCommands => write!(f, "has more than {SHELL_COMMANDS_MAX} commands"),
            Self::TooManyGroups => write!(f, "has more than {SHELL_GROUPS_MAX} groups"),
        }
    }
}

/// What the commands of one payload may still take to list their files, variables and SQL.
struct Allowance {
    bytes: usize,
    sql_tokens: usize,
}

impl Allowance {
    fn new() -> Self {
        Self { bytes: 16 * SHELL_BYTES_MAX, sql_tokens: SQL_TOKENS_MAX }
    }

    fn charge(&mut self, text_bytes: usize) -> Result<(), Unreadable> {
        let left = self.bytes.checked_sub(text_bytes + 2 * size_of::<Value>());
        self.bytes = left.ok_or(Unreadable::TooLong)?;
        Ok(())
    }
}

/// The value of `shell`, or why it is unknown. A `cwd` in the payload, or else in the metadata,
/// names the directory in which its command lines start.
pub fn variable(payload: &Value, metadata: Option<&Value>) -> Result<Value, String> {
    let lines = lines(payload);
    if lines.is_empty() {
        return Err("`shell` is unknown: the payload has no command line".into());
    }
    let (start, mut allowance) = (start(payload, metadata), Allowance::new());
    let with_files = |command: &Command| {
        entry(command, files::changed(command, &start, &start, &mut allowance)?, &mut allowance)
    };
    let entries: Result<Value, Unreadable> =
        commands(&lines).and_then(|commands| commands.iter().map(with_files).collect());
    entries.map_err(|why| format!("`shell` is unknown: the command line {why}"))
}

/// The command lines of a payload, or of the value of one field.
fn lines(value: &Value) -> Vec<String> {
    let mut lines = Vec::new();
    field(value, false, None, &mut lines);
    lines
}

fn start(payload: &Value, metadata: Option<&Value>) -> String {
    let cwd = payload["cwd"].as_str().or_else(|| metadata?["cwd"].as_str());
    paths::join(".", cwd.unwrap_or_default())
}

/// A command as expressions see it.
fn entry(
    command: &Command,
    files: Vec<Value>,
    allowance: &mut Allowance,
) -> Result<Value, Unreadable> {
    command.environment().try_for_each(|assignment| allowance.charge(assignment.len()))?;
    let statements = databases::statements(command, &mut allowance.sql_tokens);
    let mut entry = command.to_json();
    entry["files"] = files.into();
    entry["sql"] = statements.iter().map(crate::sql::entry).collect();
    Ok(entry)
}

/// The commands of these lines. The lines share the limits.
pub fn commands(lines: &[impl AsRef<str>]) -> Result<Vec<Command>, Unreadable> {
    commands_with_guesses(lines, None)
}

/// The same, and those of these programs that unknown programs may run.
fn commands_with_guesses(
    lines: &[impl AsRef<str>],
    programs: Option<&KnownPrograms>,
) -> Result<Vec<Command>, Unreadable> {
    if lines.iter().map(|line| line.as_ref().len() + 1).sum::<usize>() > SHELL_BYTES_MAX {
        return Err(Unreadable::TooLong);
    }
    walk::commands(lines.iter().map(AsRef::as_ref), programs)
}

/// The command lines of one field of an object, with the arguments that stand next to it.
pub fn lines_in_field(members: &Map<String, Value>, name: &str, value: &Value) -> Vec<String> {
    let mut lines = Vec::new();
    field(value, name == "commands", arguments(members).as_deref(), &mut lines);
    lines
}

/// Collects the command lines of all [`FIELDS`] at or below a value.
fn find(value: &Value, lines: &mut Vec<String>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| find(item, lines)),
        Value::Object(members) => {
            let arguments = arguments(members);
            for (name, member) in members {
                if FIELDS.contains(&name.as_str()) {
                    field(member, name == "commands", arguments.as_deref(), lines);
                } else {
                    find(member, lines);
                }
            }
        }
        _ => {}
    }
}

/// Collects the command lines of one field. A list is an `argv`, unless it starts with a line.
fn field(value: &Value, has_lines: bool, arguments: Option<&str>, lines: &mut Vec<String>) {
    let whole = |line: &str| match arguments {
        Some(arguments) => format!("{} {arguments}", line.trim_end()),
        None => line.to_owned(),
    };
    match value {
        Value::String(line) => lines.push(whole(line)),
        Value::Array(items) => {
            let first = items.first().and_then(Value::as_str);
            if !has_lines && first.is_some_and(|first| !first.contains(char::is_whitespace)) {
                lines.push(whole(&quoted(items)));
            } else {
                items.iter().for_each(|item| field(item, false, None, lines));
            }
        }
        _ => find(value, lines),
    }
}

/// The `args` or `arguments` next to a command, as the rest of its line.
pub fn arguments(members: &Map<String, Value>) -> Option<String> {
    ["args", "arguments"].iter().find_map(|name| match members.get(*name)? {
        Value::Array(items) if !items.iter().any(|item| item.is_object() || item.is_array()) => {
            Some(quoted(items))
        }
        Value::String(rest) => Some(rest.clone()),
        _ => None,
    })
}

/// A line whose words are exactly these items.
fn quoted(items: &[Value]) -> String {
    let word = |item: &Value| {
        let text = item.as_str().map_or_else(|| item.to_string(), str::to_owned);
        format!("'{}'", text.replace('\'', r"'\''"))
    };
    items.iter().map(word).collect::<Vec<_>>().join(" ")
}
