//! The resources of a document's operations.
//!
//! Invariant: no two operations have the same resource, and none depends on their order.

use std::collections::HashMap;

use types::Digest;

/// Characters of the part of a resource that names its operation.
const OPERATION_CHARS_MAX: usize = 120;
/// Hexadecimal digits that tell operations apart if their words do not.
const DIGEST_CHARS: usize = 8;

/// What a resource is made from.
pub(super) struct Named<'d> {
    pub(super) id: Option<&'d str>,
    /// The operation's method and path.
    pub(super) line: String,
}

/// A resource for each operation, from its id. Those that would share one are all named after their
/// method and path, so that a rule for one of them cannot stay with another. If that is not enough,
/// they get a digest too.
pub(super) fn resources(service: &str, operations: &[Named<'_>]) -> Vec<String> {
    let resource = |words: &str| {
        let whole = format!("{service}.{words:.OPERATION_CHARS_MAX$}");
        whole.trim_end_matches(['.', '_']).to_owned()
    };
    let by_id = operations.iter().map(|Named { id, line }| {
        let id = id.map(words).filter(|id| !id.is_empty());
        resource(&id.unwrap_or_else(|| words(line)))
    });
    let mut names: Vec<String> = by_id.collect();
    let mut renamed = shared(&names, 0..names.len());
    for at in &renamed {
        names[*at] = resource(&words(&operations[*at].line));
    }
    renamed = shared(&names, renamed.into_iter());
    for at in renamed {
        let line = &operations[at].line;
        let (digest, kept) = (Digest::of(line.as_bytes()), OPERATION_CHARS_MAX - DIGEST_CHARS - 1);
        names[at] =
            resource(&format!("{:.kept$}-{:.DIGEST_CHARS$}", words(line), digest.to_string()));
    }
    names
}

/// Those of some positions whose name occurs several times.
fn shared(names: &[String], positions: impl Iterator<Item = usize>) -> Vec<usize> {
    let mut counts = HashMap::<&str, usize>::new();
    for name in names {
        *counts.entry(name).or_default() += 1;
    }
    positions.filter(|at| counts[names[*at].as_str()] > 1).collect()
}

/// The plain words of a text, with dots between them.
fn words(text: &str) -> String {
    let parts =
        text.split(|letter: char| !letter.is_ascii_alphanumeric() && !"_-".contains(letter));
    parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(".")
}
