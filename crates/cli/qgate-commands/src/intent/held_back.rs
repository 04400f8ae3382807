//! `--exit-decision` of an allowed intent: 0 only if nothing holds it back.

use client::Verdict;
use qgate_terminal::failure::Exit;
use serde_json::Value;

/// The exit code of an allowed intent, from the `held_back` of its answer.
pub(crate) fn exit_of_allowed(held_back: Option<&str>) -> Exit {
    if held_back.is_some() { Exit::HeldBack } else { Exit::Done }
}

/// The replay of a write that was undone allows no further one, so it counts as a duplicate.
pub(crate) fn unless_undone(verdict: Verdict, body: &Value) -> Verdict {
    if body[api::field!(api::Submitted, undone_by).name()].is_null() {
        verdict
    } else {
        Verdict::Duplicate
    }
}
