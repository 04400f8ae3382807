//! Audit leaves in the format of existing clients: one leaf becomes one or more rows.
//!
//! New events get new names; every row has the hash of the leaf that it comes from.

use audit_json::{of_a_preview, of_a_revision, of_retention};
use ledger::{Content, Leaf, LeafBody, LeafDetail};
use serde::Serialize;
use serde_json::{Value, json};
use types::{IntentId, Outcome, Phase};

use crate::intents::view::explanation;
use crate::response::redaction::redaction_view;
use crate::response::times::iso;

/// One row.
#[derive(Debug, Serialize)]
pub(crate) struct AuditRow {
    id: String,
    proposal_id: String,
    event_type: &'static str,
    actor: String,
    metadata: Value,
    created_at: String,
    sequence: u64,
    index: u64,
}

/// The rows of an intent's trail, oldest first.
pub(crate) fn audit_rows(
    intent: IntentId,
    content: &Content,
    trail: &[(Leaf, LeafDetail)],
) -> Vec<AuditRow> {
    let mut rows = Vec::with_capacity(trail.len() * 3);
    let mut allowed = false;
    let was_judged_again =
        trail.iter().any(|(leaf, _)| matches!(leaf.body, LeafBody::PolicyChanged { .. }));
    for (leaf, detail) in trail {
        let lines = match &leaf.body {
            // The content has the newer reasons, which the submit did not get.
            LeafBody::Submitted { phase, policy_version, reasons, .. } if was_judged_again => {
                let places = reasons.iter().filter(|reason| reason.outcome > Outcome::Allow);
                let rules = places
                    .map(|one| format!("{} at {}:{}", one.rule, one.place.file, one.place.line));
                let explained =
                    Some(rules.collect::<Vec<_>>().join(", ")).filter(|all| !all.is_empty());
                let actor = detail.actor_name.as_deref().unwrap_or(SYSTEM);
                submitted(*phase, actor, content, (explained.as_deref(), *policy_version))
            }
            LeafBody::Ended { phase: Phase::Cancelled, .. } if allowed => withdrawn(detail),
            _ => lines(leaf, detail, content),
        };
        match &leaf.body {
            LeafBody::Submitted { phase: Phase::Allowed, .. } | LeafBody::Allowed => allowed = true,
            LeafBody::PolicyChanged { .. } | LeafBody::Drifted(..) => allowed = false,
            _ => {}
        }
        for (number, mut line) in lines.into_iter().enumerate() {
            if let Some(redaction) = &detail.redacted {
                line.metadata["redacted"] = redaction_view(redaction);
            }
            rows.push(AuditRow {
                id: event_id(leaf.sequence, number),
                proposal_id: intent.to_string(),
                event_type: line.event,
                actor: line.actor,
                metadata: line.metadata,
                created_at: iso(leaf.time),
                sequence: leaf.sequence,
                index: leaf.index.0,
            });
        }
    }
    rows
}

/// A leaf has at most sixteen rows, so the ids of different leaves never collide.
fn event_id(sequence: u64, number: usize) -> String {
    debug_assert!(number < 16, "a leaf with more rows than its ids have room for");
    format!("evt_{:016x}", (sequence << 4) | (number as u64 & 15))
}

struct Line {
    event: &'static str,
    actor: String,
    metadata: Value,
}

fn line(event: &'static str, actor: &str, metadata: Value) -> Line {
    Line { event, actor: actor.to_owned(), metadata }
}

fn state_changed(actor: &str, previous: &str, next: &str, reason: Option<&str>) -> Line {
    let metadata = json!({ "previous": previous, "next": next, "reason": reason });
    line("approval_state_changed", actor, metadata)
}

const SYSTEM: &str = "system";
/// The actor of claims by the gate's executor.
const EXECUTOR: &str = "executor";

fn lines(leaf: &Leaf, detail: &LeafDetail, content: &Content) -> Vec<Line> {
    let actor = detail.actor_name.as_deref().unwrap_or(SYSTEM);
    let reason = gate::shown_reason(leaf, detail);
    let reason = reason.as_deref();
    match &leaf.body {
        LeafBody::Submitted { phase, .. } => {
            let decision = &content.decision;
            submitted(*phase, actor, content, (explanation(decision), decision.policy_version))
        }
        LeafBody::DuplicateRefused { gate, .. } => {
            let metadata = json!({ "gate": gate, "rule": "idempotency_key" });
            vec![line("duplicate_refused", actor, metadata)]
        }
        LeafBody::Approved { .. } => approved(&leaf.body, actor, detail),
        LeafBody::Allowed => {
            vec![line("approved", actor, json!({ "approver": actor }))]
        }
        LeafBody::LinkIssued(expires_at) => {
            vec![line(leaf.body.kind(), actor, json!({ "expires_at": iso(*expires_at) }))]
        }
        LeafBody::LinkUsed(..) => {
            let issued_to = leaf.actor.map(|id| id.to_string());
            vec![line(leaf.body.kind(), actor, json!({ "issued_to": issued_to }))]
        }
        LeafBody::Ended { phase, .. } => ended(*phase, actor, reason),
        LeafBody::PolicyChanged { policy_version, outcome, approval_digest, .. } => {
            let metadata = json!({
                "policy_version": policy_version,
                "outcome": outcome.name(),
                "approval_digest": approval_digest.to_string(),
            });
            vec![line("policy_changed", SYSTEM, metadata)]
        }
        LeafBody::OrderIssued { execution, attempt, fence, mode, .. } => {
            let metadata = json!({
                "executionId": execution.to_string(), "mode": mode, "attempt": attempt,
                "fence": fence.0,
            });
            let kind = if actor == EXECUTOR { "execution_claimed" } else { "execution_requested" };
            vec![line(kind, actor, metadata)]
        }
        LeafBody::ExecutionClaimed { execution, .. } => {
            let metadata = json!({ "executionId": execution.to_string() });
            vec![line(leaf.body.kind(), actor, metadata)]
        }
        LeafBody::GivenBack { execution, .. } => {
            let metadata = json!({ "executionId": execution.to_string(), "reason": reason });
            vec![line(leaf.body.kind(), actor, metadata)]
        }
        LeafBody::Reported { execution, effect, rules_out, .. } => {
            let result: Option<Value> = reason.and_then(|text| serde_json::from_str(text).ok());
            let mut metadata = json!({
                "executionId": execution.to_string(), "result": result,
                "effect": effect.map(types::Effect::name),
            });
            if *rules_out == Some(true) {
                metadata["earlier_attempts"] = json!("ruled_out");
            }
            let kind = leaf.body.kind();
            vec![line(kind, detail.actor_name.as_deref().unwrap_or("runner"), metadata)]
        }
        LeafBody::ReportedLate(late) => {
            let metadata = json!({
                "executionId": late.execution.to_string(), "fence": late.fence.0,
                "said": late.ended.name(), "reason": reason,
            });
            vec![line(leaf.body.kind(), actor, metadata)]
        }
        LeafBody::DoubtBegan { execution, .. } => {
            let metadata = json!({ "executionId": execution.to_string(), "reason": reason });
            vec![line("execution_in_doubt", SYSTEM, metadata)]
        }
        LeafBody::Resolved { phase, effect, .. } => {
            let metadata = json!({
                "outcome": phase.name(), "effect": effect.map(types::Effect::name),
                "reason": reason,
            });
            vec![line("execution_resolved", actor, metadata)]
        }
        LeafBody::Restored(_) => {
            vec![line(leaf.body.kind(), SYSTEM, json!({ "reason": reason }))]
        }
        LeafBody::WebhookRegistered { webhook, .. } => {
            let metadata = json!({ "webhookId": webhook.to_string() });
            vec![line("webhook_registered", actor, metadata)]
        }
        LeafBody::DeliveryReported { delivery, channel, notice, attempts, .. } => {
            let metadata = json!({
                "deliveryId": delivery.to_string(), "channel": channel, "event": notice.name(),
                "attempts": attempts, "error": reason,
            });
            vec![line(leaf.body.kind(), SYSTEM, metadata)]
        }
        LeafBody::RowsRead(_) | LeafBody::Drifted(..) => {
            let mut metadata = of_a_preview(&leaf.body);
            metadata["reason"] = reason.into();
            vec![line(leaf.body.kind(), actor, metadata)]
        }
        LeafBody::Revised(revised) => {
            let mut metadata = of_a_revision(revised);
            metadata["reason"] = reason.into();
            vec![line(leaf.body.kind(), actor, metadata)]
        }
        LeafBody::RollbackBegan(rollback) => {
            vec![line(leaf.body.kind(), actor, json!({ "rollback": rollback.to_string() }))]
        }
        LeafBody::Retention(kept) => {
            let mut metadata = of_retention(kept);
            metadata["reason"] = reason.into();
            vec![line(leaf.body.kind(), actor, metadata)]
        }
        LeafBody::People(people) => {
            vec![line(leaf.body.kind(), actor, audit_json::of_people(people))]
        }
        LeafBody::Evidence(evidence) => {
            vec![line(leaf.body.kind(), actor, audit_json::of_evidence(evidence))]
        }
        other => vec![line(other.kind(), actor, json!({}))],
    }
}

/// A vote, and the approval if it is the last one.
fn approved(body: &LeafBody, actor: &str, detail: &LeafDetail) -> Vec<Line> {
    let LeafBody::Approved { digest, votes, required, .. } = body else { return Vec::new() };
    let (digest, reason) = (digest.to_string(), detail.reason.as_deref());
    let counts = json!({
        "votes": votes, "required": required, "reason": reason, "approval_digest": digest,
        "votedBy": detail.voters,
    });
    let mut lines = Vec::new();
    if *required > 1 {
        lines.push(line(
            "approval_vote_recorded",
            actor,
            audit_json::votes::with_origin_of(body, counts),
        ));
    }
    if votes >= required {
        if *required > 1 {
            let counts = json!({ "votes": votes, "required": required });
            lines.push(line("approval_quorum_reached", actor, counts));
        }
        lines.push(state_changed(actor, "waiting_input", "answered", reason));
    }
    lines
}

/// For existing clients the states of the approval request come before those of the proposal.
fn submitted(
    phase: Phase,
    agent: &str,
    content: &Content,
    (explained, policy_version): (Option<&str>, u64),
) -> Vec<Line> {
    let proposal = &content.proposal;
    let mut lines = Vec::with_capacity(4);
    if phase == Phase::Held {
        lines.push(state_changed(SYSTEM, "pending", "sent", None));
        lines.push(state_changed(SYSTEM, "sent", "waiting_input", None));
    }
    lines.push(line(
        "proposed",
        agent,
        json!({
            "destination": proposal.destination,
            "policy": proposal.policy,
            "on_behalf_of": proposal.on_behalf_of,
            "trigger": proposal.trigger,
        }),
    ));
    lines.push(line(
        "policy_checked",
        SYSTEM,
        json!({
            "result": phase.status(),
            "reason": explained,
            "policy_version": policy_version,
        }),
    ));
    match phase {
        Phase::Allowed => {
            let metadata = json!({ "policy": proposal.policy, "auto": true });
            lines.push(line("approved", SYSTEM, metadata));
        }
        Phase::Blocked => lines.push(line("blocked", SYSTEM, json!({ "reason": explained }))),
        _ => {}
    }
    lines
}

/// A cancellation after the approval request, if any, was answered.
fn withdrawn(detail: &LeafDetail) -> Vec<Line> {
    let actor = detail.actor_name.as_deref().unwrap_or(SYSTEM);
    vec![line("cancelled", actor, json!({ "reason": detail.reason }))]
}

fn ended(phase: Phase, actor: &str, reason: Option<&str>) -> Vec<Line> {
    match phase {
        Phase::Rejected => vec![
            state_changed(actor, "waiting_input", "answered", reason),
            line("rejected", actor, json!({ "reason": reason, "rejector": actor })),
        ],
        Phase::Cancelled => vec![
            state_changed(actor, "waiting_input", "cancelled", reason),
            line("approval_cancelled", actor, json!({ "reason": reason })),
        ],
        Phase::Expired => vec![line("expired", SYSTEM, json!({ "on_no_response": "reject" }))],
        other => vec![line(other.name(), actor, json!({ "reason": reason }))],
    }
}
