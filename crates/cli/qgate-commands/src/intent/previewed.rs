//! The exit code of an intent whose target the gate is still reading.
//!
//! Invariant: such an intent is never reported as held, because the gate may allow and write it.

use std::time::Duration;

use client::{Client, Verdict, awaits_preview, is_being_previewed};
use qgate_terminal::output::{harmless, note};
use serde_json::Value;

/// How long a command waits for one preview.
pub(crate) const PREVIEW_WAIT: Duration = Duration::from_secs(30);

/// The members of a submit's answer that the preview changes, as a read of the intent has them too.
const DECISION: [&str; 15] = [
    "phase",
    "revision",
    "approval_digest",
    "required_approvals",
    "policy_version",
    "reasons",
    "reason_code",
    "reason_detail",
    "block_reason",
    "blockReason",
    "approvalState",
    "owner_may_confirm",
    "held_back",
    "frozen_by",
    "waiting_for",
];

/// The preview did not end in time, or the gate stopped answering.
pub(crate) struct Undecided;

/// Waits for the preview of a held intent, if it may have one, and puts the decision into the
/// `answer` to its submit. That has the intent's status in the member `status`.
pub(crate) async fn decide(
    client: &Client,
    answer: &mut Value,
    status: &str,
) -> Result<Verdict, Undecided> {
    let Ok(submitted) = client::decode::<api::Submitted>(answer) else { return Ok(Verdict::Held) };
    // The answer to a join has no reasons.
    if submitted.created.is_some_and(|new| !awaits_preview(&submitted.phase, &new.reasons)) {
        return Ok(Verdict::Held);
    }
    let id = &submitted.intent_id;
    let intent = client.previewed(id, PREVIEW_WAIT).await.map_err(|error| {
        note(&harmless(&format!("warning: {error}")));
        undecided(id)
    })?;
    let summary = &intent.data.summary;
    if is_being_previewed(&intent.data) {
        return Err(undecided(id));
    }
    for name in DECISION {
        if !intent.body[name].is_null() || answer.get(name).is_some() {
            answer[name] = intent.body[name].clone();
        }
    }
    answer["requiredApprovals"] = summary.required_approvals.into();
    answer[status] = summary.status.as_str().into();
    Ok(Verdict::of_intent(&summary.status).unwrap_or(Verdict::Blocked))
}

/// Tells the caller that an intent has no decision yet.
pub(crate) fn undecided(id: &str) -> Undecided {
    note(&format!(
        "{id} is not decided yet: the gate is still reading its target, and may still make the \
         write\n next: do not submit it again; run `qgate intent wait {id}`"
    ));
    Undecided
}
