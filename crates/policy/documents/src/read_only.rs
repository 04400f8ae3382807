//! Documents of destinations that only look-ups read.
//!
//! Invariant: a read-only document has no key that describes a write, so a destination that was
//! meant to be written to is refused instead of becoming read-only by accident.

use yaml_reader::{Fields, Node, Report};

use super::key_node;

/// The key that says so.
pub(super) const READ_ONLY: &str = "read_only";

/// Whether a document is read-only. Without the key, `is_implied` decides.
pub(super) fn is_read_only(root: &Node, is_implied: bool) -> bool {
    let members = root.map().unwrap_or_default();
    let stated = members.iter().find(|(key, _)| key.text() == Some(READ_ONLY));
    stated.and_then(|(_, value)| value.flag()).unwrap_or(is_implied)
}

/// Reports a value of the key that is neither true nor false.
pub(super) fn check_flag(fields: &Fields<'_>, report: &mut Report<'_>) {
    if let Some(node) = fields.get(READ_ONLY) {
        report.flag(node);
    }
}

/// Reports each of these keys that the document has, and returns `None` if it has any.
pub(super) fn refuse_writes(
    root: &Node,
    keys: &[&str],
    advice: &str,
    report: &mut Report<'_>,
) -> Option<()> {
    let mut is_clean = true;
    for name in keys {
        if let Some(key) = key_node(root, name) {
            report.error(key, &format!("a read-only destination has no `{name}`; {advice}"));
            is_clean = false;
        }
    }
    is_clean.then_some(())
}
