//! `--exit-decision` of an allowed intent: 0 only if nothing holds it back.

use client::{Client, NewerMember, Verdict};
use qgate_terminal::failure::{Exit, Outcome};
use serde_json::Value;

/// The exit code of the answer about an allowed intent. Nodes of older builds say it only when the
/// intent is read.
pub(crate) async fn exit_of_allowed(
    client: &Client,
    id: &str,
    held_back: Option<&str>,
    body: &Value,
) -> Outcome {
    let is_held_back = if NewerMember::HeldBack.is_in(body) {
        held_back.is_some()
    } else {
        client.intent(id).await?.read::<api::Intent>()?.held_back.is_some()
    };
    Ok(if is_held_back { Exit::HeldBack } else { Exit::Done })
}

/// The replay of a write that was undone allows no further one, so it counts as a duplicate.
pub(crate) fn unless_undone(verdict: Verdict, body: &Value) -> Verdict {
    if body[api::field!(api::Submitted, undone_by).name()].is_null() {
        verdict
    } else {
        Verdict::Duplicate
    }
}
