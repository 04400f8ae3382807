//! Documents of their own: one YAML file each for a destination, a channel and a sink.
//!
//! They are read by the same means as policies: unknown keys are errors, and every problem has
//! file, line, column and, where a word is near, the word that was probably meant.
//! Invariant: what is read here refers only to secrets whose names can be declared, and calls only
//! hosts that the document names.

mod channel;
mod destination;
mod json_body;
mod postgres;
mod read_only;
mod request;
mod rest;
mod secret;
mod sink;
mod smtp;
#[cfg(test)]
mod tests;
mod url;

use types::limits::{
    CHANNEL_NAME_CHARS_MAX, DESTINATION_NAME_CHARS_MAX, POLICY_PROBLEMS_MAX, SETTING_BYTES_MAX,
};
use types::{Channel, Destination, Digest, Sink, name_fault, text};
use yaml_reader::{Node, Problem, Report, position, read_tree};

/// Reads the document of a destination. The name is the resource that it serves, or a glob.
///
/// # Errors
/// Every problem found, in order of lines; of a document that is no YAML only the first.
pub fn destination(name: &str, source: &[u8]) -> Result<Destination, Vec<Problem>> {
    if let Some(fault) = resource_fault(name) {
        return Err(vec![name_problem("destination", fault)]);
    }
    let (parts, digest) = read(name, source, destination::read)?;
    Ok(Destination {
        name: name.to_owned(),
        environment: parts.environment,
        connector: parts.connector,
        execute: parts.execute,
        concurrency: parts.concurrency,
        digest,
        source: source.to_vec(),
        order_by: parts.order_by,
        read_only: parts.read_only,
        waits_if_unreachable: parts.waits_if_unreachable,
    })
}

/// Whether the document of a destination says `if_unreachable: fail`. Its compiled form records
/// only a `wait`.
#[must_use]
pub fn fails_if_unreachable(destination: &Destination) -> bool {
    read_tree(&file_of(&destination.name), &destination.source, SETTING_BYTES_MAX)
        .is_ok_and(|root| text_of(&root, "if_unreachable") == Some("fail"))
}

/// Reads the document of a channel.
///
/// # Errors
/// Every problem found, in order of lines; of a document that is no YAML only the first.
pub fn channel(name: &str, source: &[u8]) -> Result<Channel, Vec<Problem>> {
    check_name("channel", name)?;
    let (parts, digest) = read(name, source, channel::read)?;
    Ok(Channel {
        name: name.to_owned(),
        kind: parts.kind,
        url: parts.url,
        secret: parts.secret,
        events: parts.events,
        resources: parts.resources,
        digest,
        source: source.to_vec(),
        groups: parts.groups,
        settings: parts.settings.map(Box::new),
        shows_values: parts.shows_values,
    })
}

/// Reads the document of a sink.
///
/// # Errors
/// Every problem found, in order of lines; of a document that is no YAML only the first.
pub fn sink(name: &str, source: &[u8]) -> Result<Sink, Vec<Problem>> {
    check_name("sink", name)?;
    let (parts, digest) = read(name, source, sink::read)?;
    Ok(Sink {
        name: name.to_owned(),
        target: parts.target,
        from_now: parts.from_now,
        digest,
        source: source.to_vec(),
    })
}

/// Refuses what cannot name a channel or a sink.
fn check_name(what: &str, name: &str) -> Result<(), Vec<Problem>> {
    if is_word(name, CHANNEL_NAME_CHARS_MAX) {
        return Ok(());
    }
    let fault = format!(
        "a {what}'s name has letters, digits, `.`, `_` and `-`, at most {CHANNEL_NAME_CHARS_MAX}"
    );
    Err(vec![name_problem(what, fault)])
}

/// A problem that only the gate can find, at the first occurrence of a text in the document.
#[must_use]
pub fn problem_at(name: &str, source: &[u8], wanted: &str, message: String) -> Problem {
    let read = text::decode(source).unwrap_or_default();
    let (line, column) = match read.find(wanted) {
        Some(at) => position(read.as_bytes(), at),
        None => (1, 1),
    };
    Problem { file: file_of(name), line, column, message, nearest: None }
}

/// A problem that only the gate can find, at the position of a field such as `request.body`, or of
/// its nearest parent if the field is missing.
#[must_use]
pub fn problem_in(name: &str, source: &[u8], field: &str, message: String) -> Problem {
    let file = file_of(name);
    let (mut line, mut column) = (1, 1);
    if let Ok(root) = read_tree(&file, source, SETTING_BYTES_MAX) {
        let (mut at, mut rest) = (&root, field);
        while let Some((value, below)) = member(at, rest) {
            (at, rest) = (value, below);
        }
        (line, column) = (at.line, at.column);
    }
    Problem { file, line, column, message, nearest: None }
}

/// The member that a dot path begins with, and what is left of the path. The name of a header may
/// have dots of its own, and any case.
fn member<'n, 'p>(node: &'n Node, path: &'p str) -> Option<(&'n Node, &'p str)> {
    node.map()?.iter().find_map(|(key, value)| {
        let name = key.text()?;
        let head = path.get(..name.len())?;
        let below = &path[name.len()..];
        let ends = below.is_empty() || below.starts_with('.');
        let found = ends && !name.is_empty() && head.eq_ignore_ascii_case(name);
        found.then(|| (value, below.trim_start_matches('.')))
    })
}

/// The name by which problems call the document.
fn file_of(name: &str) -> String {
    format!("{name}.yaml")
}

/// An invalid name is not used as a file name either.
fn name_problem(what: &str, message: String) -> Problem {
    Problem { file: format!("{what}.yaml"), line: 1, column: 1, message, nearest: None }
}

fn read<T>(
    name: &str,
    source: &[u8],
    parts: impl FnOnce(&Node, &mut Report<'_>) -> Option<T>,
) -> Result<(T, Digest), Vec<Problem>> {
    let file = file_of(name);
    let root = read_tree(&file, source, SETTING_BYTES_MAX).map_err(|problem| vec![problem])?;
    let mut report = Report::new(&file);
    let mut found = None;
    if root.is_map() {
        found = parts(&root, &mut report);
    } else if root.is_null() {
        report.error(&root, "the document is empty");
    } else {
        let message = format!("expected a mapping at the top, found {}", root.kind());
        report.error(&root, &message);
    }
    let mut problems = report.problems;
    match found {
        Some(found) if problems.is_empty() => Ok((found, Digest::of(source))),
        _ => {
            debug_assert!(!problems.is_empty(), "refused without a reason");
            problems.sort_by_key(|problem| (problem.line, problem.column));
            problems.truncate(POLICY_PROBLEMS_MAX);
            Err(problems)
        }
    }
}

/// Why a text cannot name resources.
fn resource_fault(name: &str) -> Option<String> {
    let characters = name.chars().count();
    if characters == 0 || characters > DESTINATION_NAME_CHARS_MAX {
        let found = if characters == 0 { "none" } else { "more" };
        return Some(format!(
            "a resource's name has 1 to {DESTINATION_NAME_CHARS_MAX} characters, found {found}"
        ));
    }
    name_fault(name).map(|fault| format!("a resource's name has {fault}"))
}

/// Letters, digits, `.`, `_` and `-`, at least one and at most `max` of them.
fn is_word(text: &str, max: usize) -> bool {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
    !text.is_empty() && text.len() <= max && text.bytes().all(allowed)
}

/// The text of a member.
fn text_of<'n>(root: &'n Node, name: &str) -> Option<&'n str> {
    let members = root.map().unwrap_or_default();
    members.iter().find(|(key, _)| key.text() == Some(name)).and_then(|(_, value)| value.text())
}

/// The key of a member, to point at it.
fn key_node<'n>(root: &'n Node, name: &str) -> Option<&'n Node> {
    let members = root.map().unwrap_or_default();
    members.iter().find(|(key, _)| key.text() == Some(name)).map(|(key, _)| key)
}
