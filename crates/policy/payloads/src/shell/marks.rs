//! The highlighting of command lines, from the commands that rules are judged with.
//!
//! Invariant: text is marked as quoted or as a comment only in a line that was parsed. In any other
//! line, each destructive word is marked wherever it stands.

use std::collections::BTreeSet;

use super::{Command, quoting};
use crate::highlight::{Canvas, MarkKind, words};
use crate::reading::shell::INERT;
use crate::reading::statements::sql;
use crate::reading::statements::statement::is_statement;

/// The characters of a word besides letters and digits.
const SIGNS: &str = "_-.";

/// Programs that delete, overwrite or stop something.
#[rustfmt::skip]
const PROGRAMS: [&str; 17] = [
    "chmod", "chown", "dd", "dropdb", "halt", "kill", "killall", "mkfs", "pkill", "reboot", "rm",
    "rmdir", "shred", "shutdown", "truncate", "unlink", "wipefs",
];

/// Subcommands and options that do so, such as `delete`, `terminate-instances` and `--force`.
#[rustfmt::skip]
const VERBS: [&str; 18] = [
    "del", "delete", "destroy", "drop", "flushall", "flushdb", "force", "hard", "kill", "prune",
    "purge", "remove", "revoke", "rm", "rmi", "terminate", "uninstall", "xdelete",
];

/// Highlights a command line.
pub fn paint(line: &str, canvas: &mut Canvas) {
    let Ok(commands) = super::commands(&[line]) else {
        let is_destructive = |word| is_program(word) || is_verb(word);
        for (bytes, _) in words(line, SIGNS).filter(|(_, word)| is_destructive(word)) {
            canvas.paint(bytes, MarkKind::Destructive);
        }
        return;
    };
    let mut end = 0;
    quoting::pieces(line, &mut |piece| {
        let bytes = end..end + piece.len();
        end = bytes.end;
        match piece.as_bytes() {
            [b'#', _, ..] => canvas.paint(bytes, MarkKind::Comment),
            // Here-documents follow the end of the line that announces them.
            [b'\'' | b'"' | b'\n', _, ..] | [b'$', b'\'' | b'"', ..] => {
                canvas.paint(bytes, MarkKind::String);
            }
            _ => {}
        }
    });
    let programs: BTreeSet<&str> = commands.iter().map(|one| one.program.as_str()).collect();
    let destructive: BTreeSet<&str> = commands.iter().flat_map(destructive_words).collect();
    for (bytes, word) in words(line, SIGNS) {
        match canvas.kind_at(bytes.start) {
            Some(MarkKind::Comment) => {}
            _ if destructive.contains(word) => canvas.paint(bytes, MarkKind::Destructive),
            None if programs.contains(word) => canvas.paint(bytes, MarkKind::Keyword),
            _ => {}
        }
    }
    let is_file = |target: &String| !matches!(target.as_str(), "/dev/null" | "/dev/stderr");
    if commands.iter().any(|command| command.overwrites.iter().any(is_file)) {
        for (at, _) in line.match_indices('>').filter(|(at, _)| overwrites(line, *at)) {
            if canvas.kind_at(at).is_none() {
                canvas.paint(at..at + 1, MarkKind::Destructive);
            }
        }
    }
}

/// The words by which a command deletes, overwrites or stops something.
pub fn destructive_words(command: &Command) -> Vec<&str> {
    let program = command.program.as_str();
    if INERT.contains(&program) || command.is_wrapper && program != "find" {
        return Vec::new();
    }
    let has = |word: &str| command.args.iter().any(|arg| arg == word);
    let is_forced = is_program(program) || program == "git" && (has("push") || has("clean"));
    let is_destructive = |arg: &&str| {
        let is_short_option = arg.starts_with('-') && !arg.starts_with("--");
        is_verb(arg)
            || is_forced && is_short_option && arg.contains(['f', 'r', 'R'])
            || program == "git" && matches!(*arg, "clean" | "-D")
    };
    let args = command.args.iter().map(String::as_str);
    let values = args.clone().filter_map(|arg| arg.strip_prefix("--")?.split('=').nth(1));
    let statements = args.clone().chain([command.input.as_str()]).filter(|text| is_statement(text));
    let in_statements = statements.flat_map(|text| words(text, SIGNS)).map(|(_, word)| word);
    let mut found: Vec<&str> = args.chain(values).filter(is_destructive).collect();
    found.extend(in_statements.filter(|word| sql::marks::is_destructive(word)));
    found.extend(is_program(program).then_some(program));
    found
}

/// Whether the `>` at this byte empties a file, unlike `>>`, `>&2` and `>/dev/null`.
fn overwrites(line: &str, at: usize) -> bool {
    let after = line[at + 1..].trim_start_matches(' ');
    !line[..at].ends_with('>')
        && !after.starts_with(['>', '&', '('])
        && !after.starts_with("/dev/null")
}

/// `mkfs.ext4` is a form of `mkfs`.
fn is_program(word: &str) -> bool {
    PROGRAMS.contains(&word) || word.starts_with("mkfs.")
}

fn is_verb(word: &str) -> bool {
    let first = word.trim_start_matches('-').split('-').next().unwrap_or_default();
    VERBS.iter().any(|verb| first.eq_ignore_ascii_case(verb)) && !word.contains([' ', '.', '/'])
}
