//! Whether a call says that it deletes something, in the name of its verb or of a list.
//!
//! This is an aid to reading, like the marks of a statement. No decision of policy depends on it.

use payloads::highlight::DESTRUCTIVE_VERBS;
use payloads::reading::names::{Name, split_last_word};
use serde_json::Value;
use types::Proposal;

use crate::operations::is_verb;

pub(super) fn is_named_destructive(proposal: &Proposal, payload: Option<&Value>) -> bool {
    let mut names = [&proposal.destination, &proposal.action].into_iter().chain(&proposal.trigger);
    names.any(|name| has_destructive_word(name)) || payload.is_some_and(has_destructive_field)
}

/// Such as `"op": "delete"`, `"delete": true` or `"delete": [1, 2]`.
fn has_destructive_field(value: &Value) -> bool {
    let is_destructive = |(field, member): (&String, &Value)| {
        let is_order = || Name::of(field).is_in(&DESTRUCTIVE_VERBS);
        match member {
            Value::String(text) => is_verb(field) && has_destructive_word(text),
            Value::Bool(is_set) => *is_set && is_order(),
            Value::Array(items) if !items.is_empty() && is_order() => true,
            Value::Object(members) if !members.is_empty() && is_order() => true,
            // These hold values that are only stored, or that were read.
            _ if Name::of(field).is_in(&["before", "set"]) => false,
            _ => has_destructive_field(member),
        }
    };
    match value {
        Value::Array(items) => items.iter().any(has_destructive_field),
        Value::Object(members) => members.iter().any(is_destructive),
        _ => false,
    }
}

fn has_destructive_word(mut name: &str) -> bool {
    while !name.is_empty() {
        let (before, word) = split_last_word(name);
        if DESTRUCTIVE_VERBS.iter().any(|verb| verb.eq_ignore_ascii_case(word)) {
            return true;
        }
        name = before;
    }
    false
}
