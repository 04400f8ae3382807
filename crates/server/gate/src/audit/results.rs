//! The results of calls in the audit log, as its readers get them.
//!
//! Invariant: only the erasable text next to a leaf is changed, so every proof stays valid.

use std::borrow::Cow;

use ledger::forms::audit::{Leaf, LeafBody, LeafDetail};

/// After each of these, and a colon, PostgreSQL may quote a row. The executor writes the first one.
/// The others are in errors that were stored without it.
const DATABASE_ERRORS: [&str; 5] = [
    "PostgreSQL error ",
    "invalid input syntax for ",
    "invalid input value for ",
    "field value out of range",
    "malformed array literal",
];
/// After each of these, and a colon, an HTTP target may repeat what it was sent.
const HTTP_ANSWERS: [&str; 2] = ["the target refused ", "its body says "];

/// The beginning of an error, up to where its target may quote a value that the agent has not sent.
#[must_use]
pub fn without_quoted_values(error: &str, is_rollback: bool) -> &str {
    let signs = DATABASE_ERRORS.iter().chain(HTTP_ANSWERS.iter().filter(|_| is_rollback));
    let start = signs.filter_map(|sign| error.find(*sign)).min();
    let end = start.and_then(|start| Some(start + error[start..].find(": ")?));
    &error[..end.unwrap_or(error.len())]
}

/// The text next to a leaf. If it tells what a call returned, detected secrets are masked.
#[must_use]
pub fn shown_reason<'a>(leaf: &Leaf, detail: &'a LeafDetail) -> Option<Cow<'a, str>> {
    let reason = detail.reason.as_deref()?;
    Some(match leaf.body {
        LeafBody::Reported { .. } | LeafBody::ReportedLate(_) | LeafBody::DoubtBegan { .. } => {
            payloads::text::mask::stored(reason)
        }
        _ => reason.into(),
    })
}
