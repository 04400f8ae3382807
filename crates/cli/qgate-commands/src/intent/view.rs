//! An intent as people see it: its content, votes, outcome and reasons, and what an approval would
//! set off.

use api::Phase;
use client::{Client, TypedBody};
use policy::coverage::UNDO_RESOURCE;
use qgate_terminal::failure::Failure;
use qgate_terminal::output::{Column, Output, cell, fields_of, filled, table_of};
use serde_json::{Value, json};

use crate::audit::whole_trail;
use crate::common::reasons;
use crate::intent::diff::in_short;
use crate::intent::{action, changes, grounds};
use crate::undo::print_plan;

/// The records of an undo that are listed.
const UNDO_ITEMS: u64 = 20;

pub(crate) const OWNER_MAY_CONFIRM: &str = "the agent's owner may confirm it alone";

const ONE: &[Column<api::Intent>] = &[
    ("intent", |row| cell(&row.summary.id)),
    ("phase", |row| cell(&row.summary.phase)),
    ("waiting for", |row| row.waiting_for.as_ref().map(waiting_for)),
    ("undone by", |row| cell(&row.undone_by)),
    ("redacted", |row| cell(&row.summary.redacted.as_ref()?.at)),
    ("held back", |row| cell(&row.held_back)),
    ("paused because", |row| cell(&row.pause_reason)),
    ("frozen by", |row| cell(&row.frozen_by)),
    ("paused halfway", |row| {
        let id = &row.summary.id;
        row.paused_halfway.then(|| format!("to stop the rest, run `qgate intent cancel {id}`"))
    }),
    ("why", |row| why(&row.summary.phase, &row.audit_trail)),
    ("equal to", |row| equal(&row.equal_intents)),
    ("rejected before", |row| row.rejected_before.as_ref().map(rejected_before)),
    ("effect", |row| cell(&row.summary.effect)),
    ("resource", |row| cell(&row.summary.resource)),
    ("named action", |row| {
        cell(&row.summary.action).filter(|action| *action != row.summary.resource)
    }),
    ("trigger", |row| cell(&row.summary.trigger)),
    ("on behalf of", |row| {
        cell(&row.summary.on_behalf_of).filter(|_| !row.summary.on_behalf_of_verified)
    }),
    ("verified user", |row| {
        cell(&row.summary.on_behalf_of).filter(|_| row.summary.on_behalf_of_verified)
    }),
    ("policy", |row| cell(&row.summary.policy_id)),
    ("agent", |row| agent(row).or_else(|| cell(&row.summary.sender_agent_id))),
    ("records", |row| {
        cell(&row.summary.estimated_records).or_else(|| cell(&row.summary.record_count))
    }),
    ("counted", |row| counted(row)),
    ("changes", |row| Some(in_short(row.preview.as_ref()?, None))),
    ("held because", |row| {
        cell(&row.reason_sentences.first()).filter(|_| row.summary.phase == Phase::Held)
    }),
    ("reason", |row| {
        let is_said = row.summary.phase == Phase::Held && !row.reason_sentences.is_empty();
        cell(&row.summary.block_reason).filter(|_| !is_said)
    }),
    ("run", |row| cell(&row.summary.run)),
    ("traceparent", |row| cell(&row.summary.traceparent)),
    ("payload hash", |row| cell(&row.summary.payload_hash)),
    ("approvals", |row| approvals(row)),
    ("confirmation", |row| confirmation(row)),
    ("runs", |row| runs(row)),
    ("promise", |row| cell(&row.carried_out_by.as_ref()?.promise)),
    ("order", |row| cell(&row.execution_id)),
    ("digest", |row| cell(&row.summary.approval_digest)),
    ("created", |row| cell(&row.summary.created_at)),
    ("expires", |row| cell(&row.summary.expires_at)),
];

const PAYLOAD_CHANGES: &[Column<api::PayloadChange>] = &[
    ("place", |row| cell(&row.path)),
    ("before", |row| cell(&row.before.as_deref().unwrap_or("(not there)"))),
    ("after", |row| cell(&row.after.as_deref().unwrap_or("(removed)"))),
];

/// Prints all that a person needs to decide; the body as it is in JSON output.
///
/// Errors of the gate, where the trail is longer than the body's own part of it.
pub(crate) async fn print_whole(
    client: &Client,
    output: Output,
    answer: &TypedBody<api::Intent>,
) -> Result<(), Failure> {
    if output.is_json() {
        output.answer(answer, ONE);
        return Ok(());
    }
    let (id, mut intent) = (&answer.data.summary.id, answer.data.clone());
    if intent.audit_next.is_some() {
        intent.audit_trail = whole_trail(client, id).await?.data.events;
    }
    let all = format!("qgate intent show {id} --output json");
    let changed = if intent.preview.is_some() { changes::fetch(client, id).await? } else { None };
    if intent.summary.resource == UNDO_RESOURCE
        && intent.summary.phase == Phase::Held
        && let Ok(plan) = client.undo_plan(id, UNDO_ITEMS).await
    {
        print_plan(output, &plan.data);
        output.say(&format!("the whole plan: qgate undo --show {id} --limit {}", plan.data.total));
        output.value("metadata", &intent.metadata, &all);
    } else {
        action::print(output, &intent, changed.as_ref(), &all);
    }
    if let (Some(revised), None) = (&intent.revised, &intent.summary.redacted) {
        output.say("\nrevised by a reviewer; compared with what the agent sent:");
        print_changes(output, revised);
    }
    grounds::print(output, &intent, &all);
    output.say("");
    output.say(&fields_of(&intent, ONE));
    if !output.is_wide() {
        let sentences = intent.reason_sentences.iter().cloned();
        intent.reasons.iter_mut().zip(sentences).for_each(|(one, plain)| one.message = plain);
    }
    reasons(output, &intent.reasons);
    if let Some(changed) = &changed {
        changes::print_warnings(output, changed);
    }
    if intent.preview.is_some() {
        output.say(&format!("\neach change: qgate intent diff {id}"));
    }
    Ok(())
}

/// Prints the difference between two payloads.
pub(crate) fn print_changes(output: Output, difference: &api::PayloadChanges) {
    let (listed, total) = (&difference.changes, difference.changes_total);
    if listed.is_empty() {
        return output.say("no difference");
    }
    output.say(&table_of(listed, PAYLOAD_CHANGES));
    if total > listed.len() {
        output.say(&format!("the first {} of {total} changes", listed.len()));
    }
}

/// How the payload was counted. That it could not be no longer matters once the target was read.
fn counted(intent: &api::Intent) -> Option<String> {
    let is_read = intent.preview.as_ref().is_some_and(|preview| preview.counts.is_some());
    cell(&intent.summary.counted).filter(|how| !(is_read && how.starts_with("unknown")))
}

/// The name that the agent had when it submitted the intent, with its id.
fn agent(intent: &api::Intent) -> Option<String> {
    let proposed = intent.audit_trail.iter().find(|event| event.event_type == "proposed")?;
    Some(format!("{} ({})", proposed.actor, intent.summary.sender_agent_id))
}

/// Why a call failed or is in doubt, from the trail.
fn why(phase: &Phase, events: &[api::AuditEvent]) -> Option<String> {
    if !matches!(phase, Phase::Failed | Phase::InDoubt | Phase::Allowed) {
        return None;
    }
    let told = events.iter().rev().find_map(|event| {
        let metadata = &event.metadata;
        match event.event_type.as_str() {
            "execution_failed" => Some(json!(metadata.result)),
            "execution_in_doubt" | "execution_resolved" | "execution_given_back" => {
                Some(json!(metadata.reason))
            }
            _ => None,
        }
    })?;
    match told {
        Value::Null if *phase == Phase::InDoubt => Some("no report for the order".to_owned()),
        Value::Null => None,
        Value::String(words) => Some(words),
        other => Some(other["error"].as_str().map_or_else(|| other.to_string(), str::to_owned)),
    }
}

/// Intents of the agent that ask for the same: `int_… (held), int_… (executed)`.
pub(crate) fn equal(intents: &[api::EqualIntent]) -> Option<String> {
    let shown = intents.iter().map(|equal| format!("{} ({})", equal.id, equal.phase));
    filled(&shown.collect::<Vec<_>>().join(", "))
}

/// Who rejected an equal request, when and why.
pub(crate) fn rejected_before(earlier: &api::RejectedBefore) -> String {
    let api::RejectedBefore { intent, by_name, at, reason, .. } = earlier;
    let reason = reason.as_deref().unwrap_or_default();
    format!("{by_name} rejected the equal request {intent} at {at}: {reason}")
}

/// What an open intent waits for: the gate's sentence, and whose approvals are missing.
pub(crate) fn waiting_for(waiting: &api::WaitingFor) -> String {
    let api::WaitingFor { kind, message, approvers, .. } = waiting;
    match kind {
        api::WaitKind::People if approvers.is_empty() => "people".into(),
        api::WaitKind::People => format!("people: {}", approvers.join(", ")),
        _ => format!("{kind}: {message}"),
    }
}

/// Whether the caller's approval of an intent would be the confirmation of its agent's owner.
pub(super) fn may_confirm(intent: &api::Intent) -> bool {
    intent.approval.as_ref().is_some_and(|progress| progress.may_confirm == Some(true))
}

/// Who can confirm a held intent.
fn confirmation(intent: &api::Intent) -> Option<String> {
    if may_confirm(intent) {
        let id = &intent.summary.id;
        return Some(format!("you own its agent, and can confirm it: qgate intent approve {id}"));
    }
    intent.summary.owner_may_confirm.map(|_| OWNER_MAY_CONFIRM.into())
}

/// The label of some approvers, with a note if they are a rule's fallback group.
pub(crate) fn approvers(label: &str, is_fallback: bool) -> String {
    if is_fallback { format!("{label} (the fallback group)") } else { label.into() }
}

/// Votes out of those needed, with names; `None` where policy needs none.
fn approvals(intent: &api::Intent) -> Option<String> {
    let votes = &intent.votes;
    let asked = intent.reasons.iter().any(|reason| reason.outcome == api::Outcome::Hold);
    let phase = &intent.summary.phase;
    // A blocked intent cannot be approved, and a step of an undo needs no votes of its own.
    let lacks_votes = *phase == Phase::Held || (asked && *phase == Phase::Expired);
    if votes.is_empty() && !lacks_votes {
        return None;
    }
    if let Some(owner) = votes.iter().find(|vote| vote.confirmation == Some(true)) {
        return Some(format!("confirmed by {}, the agent's owner", owner.name));
    }
    let name =
        |vote: &api::Vote| match vote.on_behalf_of.as_ref().and_then(|other| other.name.as_ref()) {
            Some(other) => format!("{} for {other}", vote.name),
            None => vote.name.clone(),
        };
    let names: Vec<String> = votes.iter().map(name).collect();
    let needed = intent.summary.required_approvals;
    let by = if names.is_empty() { String::new() } else { format!(": {}", names.join(", ")) };
    let void: Vec<&str> = intent.void_votes.iter().map(|vote| vote.name.as_str()).collect();
    let void = match void.as_slice() {
        [] => String::new(),
        void => format!(
            " (no longer {}: suspended, revoked, in another role or group, or no delegate now)",
            void.join(", ")
        ),
    };
    let open = |need: &api::GroupProgress| {
        let missing = need.count.saturating_sub(need.approved);
        let is_fallback = need.named.as_ref().is_some_and(|named| named.fallback);
        (missing > 0)
            .then(|| format!("; {missing} more of {}", approvers(&need.group, is_fallback)))
    };
    let needs = intent.approval.iter().flat_map(|progress| &progress.needs);
    let open: String = needs.filter_map(open).collect();
    Some(format!("{} of {needed}{by}{void}{open}", names.len()))
}

/// Whether a rule, a person or its deadline has ended an intent.
fn is_stopped(phase: &Phase) -> bool {
    matches!(
        phase,
        Phase::Blocked | Phase::Rejected | Phase::Cancelled | Phase::Superseded | Phase::Expired
    )
}

/// Who carries it out, and when; nothing if it has been stopped.
fn runs(intent: &api::Intent) -> Option<String> {
    let phase = &intent.summary.phase;
    let by = intent.carried_out_by.as_ref().filter(|_| !is_stopped(phase))?;
    let name = &by.name;
    if by.kind == "worker" {
        return Some(format!("by a worker, with an order of destination {name}"));
    }
    let when = match by.execute.as_deref() {
        _ if !matches!(phase, Phase::Held | Phase::Allowed) => "",
        Some("on_approval") => ", as soon as it is allowed",
        _ => ", when it is executed",
    };
    let [method, url] = [&by.method, &by.url].map(|text| text.as_deref().unwrap_or_default());
    Some(format!("{method} {url} by destination {name}{when}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::samples;

    #[test]
    fn why_it_failed_or_is_in_doubt_is_said() {
        let event = |kind: &str, metadata: Value| api::AuditEvent {
            event_type: kind.into(),
            metadata: client::decode(&metadata).unwrap(),
            ..samples::intent(json!({})).audit_trail.remove(0)
        };
        let failed = [
            event("execution_claimed", json!({})),
            event("execution_failed", json!({ "result": { "status": 500 } })),
            event("webhook_delivered", json!({})),
        ];
        let doubt = [event("execution_in_doubt", json!({ "reason": "timed out" }))];
        let silent = [event("execution_in_doubt", json!({ "reason": null }))];
        let cases = [
            ("failed", &failed[..], Some("{\"status\":500}")),
            ("in_doubt", &doubt, Some("timed out")),
            ("in_doubt", &silent, Some("no report for the order")),
            ("succeeded", &failed, None),
            ("held", &[], None),
        ];
        for (phase, events, expected) in cases {
            let found = why(&phase.into(), events);
            assert_eq!(found.as_deref(), expected, "{phase}");
        }
    }

    #[test]
    fn approvals_are_shown_where_somebody_was_asked() {
        let held = json!({
            "phase": "held", "required_approvals": 2,
            "votes": [{ "name": "rita", "agent_id": "", "at": "", "factor": "" }],
        });
        assert_eq!(approvals(&samples::intent(held)).as_deref(), Some("1 of 2: rita"));
        let allowed = json!({
            "phase": "allowed", "required_approvals": 1, "votes": [], "reasons": [],
        });
        assert_eq!(approvals(&samples::intent(allowed)), None);
    }

    #[test]
    fn missing_approvals_are_shown_only_where_they_kept_an_intent_waiting() {
        let reason = json!({
            "rule": "large", "outcome": "hold", "message": "", "hits": [], "hits_total": 0,
        });
        let shown = |phase: &str| {
            let intent = json!({
                "phase": phase, "required_approvals": 1, "votes": [], "reasons": [reason],
            });
            approvals(&samples::intent(intent))
        };
        assert_eq!(shown("expired").as_deref(), Some("0 of 1"));
        assert_eq!(["allowed", "succeeded", "blocked"].map(shown), [None, None, None]);
    }

    #[test]
    fn only_an_intent_that_may_still_start_says_when_it_runs() {
        let shown = |phase: &str| {
            let intent = json!({ "phase": phase, "carried_out_by": {
                "name": "crm.*", "kind": "http", "execute": "on_approval", "method": "POST",
                "url": "https://crm.example/", "promise": "at most once; doubt is shown",
            }});
            runs(&samples::intent(intent))
        };
        let call = "POST https://crm.example/ by destination crm.*";
        assert_eq!(shown("held"), Some(format!("{call}, as soon as it is allowed")));
        assert_eq!(shown("succeeded").as_deref(), Some(call));
        assert_eq!(shown("blocked"), None);
    }
}
