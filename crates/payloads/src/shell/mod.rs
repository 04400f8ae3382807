//! Command lines as the programs that they run: the variable `shell` of conditions.
//!
//! `quoting` takes the data out of a line, `walk` follows the parser's tree of the rest, and
//! `wrappers` knows the programs that run other programs.
//! Invariant: a line that cannot be parsed within the limits is an error, never a shorter list.

mod command;
pub mod marks;
mod quoting;
#[cfg(test)]
mod tests;
mod walk;
mod wrappers;

use serde_json::{Map, Value};
use types::limits::{SHELL_BYTES_MAX, SHELL_COMMANDS_MAX, SHELL_DEPTH_MAX, SHELL_GROUPS_MAX};

pub use self::command::Command;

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

/// The value of `shell`, or why it is unknown.
pub fn variable(payload: &Value) -> Result<Value, String> {
    let mut lines = Vec::new();
    field(payload, false, None, &mut lines);
    if lines.is_empty() {
        return Err("`shell` is unknown: the payload has no command line".into());
    }
    match commands(&lines) {
        Ok(commands) => Ok(commands.iter().map(Command::to_json).collect()),
        Err(why) => Err(format!("`shell` is unknown: the command line {why}")),
    }
}

/// The commands of these lines. The lines share the limits.
pub fn commands(lines: &[impl AsRef<str>]) -> Result<Vec<Command>, Unreadable> {
    if lines.iter().map(|line| line.as_ref().len() + 1).sum::<usize>() > SHELL_BYTES_MAX {
        return Err(Unreadable::TooLong);
    }
    walk::commands(lines.iter().map(AsRef::as_ref))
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
