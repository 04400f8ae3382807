//! Audit leaves in the format of existing clients: one leaf becomes one or more rows.
//!
//! New events get new names; every row has the hash of the leaf that it comes from.

use api::EventDetails;
use audit_json::votes::Origin;
use gate::EXECUTOR;
use ledger::forms::audit::{Leaf, LeafBody, LeafDetail};
use ledger::forms::intents::Content;
use serde::Serialize;
use serde_json::Value;
use types::{IntentId, Outcome, Phase};

use crate::intents::view::explanation;
use crate::response::redaction::redaction_view;
use crate::response::times::iso;

/// The details of an event that has only these members.
macro_rules! details {
    ($($name:ident = $value:expr),* $(,)?) => {
        EventDetails { $($name: Some($value),)* ..Default::default() }
    };
}

/// The rows of an intent's trail, oldest first.
pub(crate) fn audit_rows(
    intent: IntentId,
    content: &Content,
    trail: &[(Leaf, LeafDetail)],
) -> Vec<api::AuditEvent> {
    let mut rows = Vec::with_capacity(trail.len() * 3);
    let mut allowed = false;
    let was_judged_again =
        trail.iter().any(|(leaf, _)| matches!(leaf.body, LeafBody::PolicyChanged { .. }));
    for (leaf, detail) in trail {
        let lines = match &leaf.body {
            // The content has the newer reasons, which the submit did not get.
            LeafBody::Submitted { phase, policy_version, reasons, .. } if was_judged_again => {
                let places = reasons.iter().filter(|reason| reason.outcome > Outcome::Allow);
                let rules = places.map(|one| match one.place.file.as_str() {
                    "" => one.rule.clone(),
                    file => format!("{} at {file}:{}", one.rule, one.place.line),
                });
                let explained =
                    Some(rules.collect::<Vec<_>>().join(", ")).filter(|all| !all.is_empty());
                let actor = detail.actor_name.as_deref().unwrap_or(SYSTEM);
                submitted(*phase, actor, content, explained.as_deref(), *policy_version)
            }
            // The agent reads the trail, and nothing happened to its intent.
            LeafBody::Shadow(_) => continue,
            body if body.is_about_access() => continue,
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
                line.metadata.redacted = Some(redaction_view(redaction));
            }
            rows.push(api::AuditEvent {
                id: event_id(leaf.sequence, number),
                proposal_id: intent.to_string(),
                event_type: line.event.into(),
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
    metadata: EventDetails,
}

fn line(event: &'static str, actor: &str, metadata: EventDetails) -> Line {
    Line { event, actor: actor.to_owned(), metadata }
}

/// Details that are the same as in the audit log.
fn from_leaf(metadata: impl Serialize) -> EventDetails {
    let Ok(Value::Object(leaf)) = serde_json::to_value(metadata) else {
        return EventDetails::default();
    };
    EventDetails { leaf, ..Default::default() }
}

fn state_changed(actor: &str, previous: &str, next: &str, reason: Option<&str>) -> Line {
    let metadata =
        details!(previous = previous.into(), next = next.into(), reason = reason.map(Into::into));
    line("approval_state_changed", actor, metadata)
}

const SYSTEM: &str = "system";

fn lines(leaf: &Leaf, detail: &LeafDetail, content: &Content) -> Vec<Line> {
    let actor = detail.actor_name.as_deref().unwrap_or(SYSTEM);
    let reason = gate::shown_reason(leaf, detail);
    let reason = reason.as_deref();
    match &leaf.body {
        LeafBody::Submitted { phase, .. } => {
            let decision = &content.decision;
            submitted(*phase, actor, content, explanation(decision), decision.policy_version)
        }
        LeafBody::DuplicateRefused { gate, .. } => {
            let metadata = details!(gate = gate.clone(), rule = "idempotency_key".into());
            vec![line("duplicate_refused", actor, metadata)]
        }
        LeafBody::Approved { .. } => approved(&leaf.body, actor, detail),
        LeafBody::Allowed => {
            vec![line("approved", actor, details!(approver = actor.into()))]
        }
        LeafBody::LinkIssued(expires_at) => {
            vec![line(leaf.body.kind(), actor, details!(expires_at = iso(*expires_at)))]
        }
        LeafBody::LinkUsed(..) => {
            let issued_to = leaf.actor.map(|id| id.to_string());
            vec![line(leaf.body.kind(), actor, details!(issued_to = issued_to))]
        }
        LeafBody::Ended { phase, .. } => ended(*phase, actor, reason),
        LeafBody::PolicyChanged { policy_version, outcome, approval_digest, .. } => {
            let metadata = details!(
                outcome = Some(outcome.name().into()),
                policy_version = *policy_version,
                approval_digest = Some(approval_digest.to_string())
            );
            vec![line(leaf.body.kind(), SYSTEM, metadata)]
        }
        LeafBody::OrderIssued { execution, attempt, fence, mode, .. } => {
            let metadata = details!(
                execution_id = execution.to_string(),
                mode = mode.clone(),
                attempt = *attempt,
                fence = fence.0
            );
            let kind = if actor == EXECUTOR { "execution_claimed" } else { "execution_requested" };
            vec![line(kind, actor, metadata)]
        }
        LeafBody::ExecutionClaimed { execution, .. } => {
            let metadata = details!(execution_id = execution.to_string());
            vec![line(leaf.body.kind(), actor, metadata)]
        }
        LeafBody::GivenBack { execution, .. } => {
            let metadata =
                details!(execution_id = execution.to_string(), reason = reason.map(Into::into));
            vec![line(leaf.body.kind(), actor, metadata)]
        }
        LeafBody::Reported { execution, effect, rules_out, .. } => {
            let result = reason.and_then(|text| serde_json::from_str(text).ok());
            let mut metadata = details!(
                execution_id = execution.to_string(),
                result = result,
                effect = effect.map(types::Effect::name).map(Into::into)
            );
            if *rules_out == Some(true) {
                metadata.earlier_attempts = Some("ruled_out".into());
            }
            let kind = leaf.body.kind();
            vec![line(kind, detail.actor_name.as_deref().unwrap_or("runner"), metadata)]
        }
        LeafBody::ReportedLate(late) => {
            let metadata = details!(
                execution_id = late.execution.to_string(),
                fence = late.fence.0,
                said = late.ended.name().into(),
                reason = reason.map(Into::into)
            );
            vec![line(leaf.body.kind(), actor, metadata)]
        }
        LeafBody::DoubtBegan { execution, .. } => {
            let metadata =
                details!(execution_id = execution.to_string(), reason = reason.map(Into::into));
            vec![line("execution_in_doubt", SYSTEM, metadata)]
        }
        LeafBody::Resolved { phase, effect, .. } => {
            let metadata = details!(
                outcome = Some(phase.name().into()),
                effect = effect.map(types::Effect::name).map(Into::into),
                reason = reason.map(Into::into)
            );
            vec![line("execution_resolved", actor, metadata)]
        }
        LeafBody::Restored(_) => {
            vec![line(leaf.body.kind(), SYSTEM, details!(reason = reason.map(Into::into)))]
        }
        LeafBody::WebhookRegistered { webhook, .. } => {
            let metadata = details!(webhook_id = webhook.to_string());
            vec![line("webhook_registered", actor, metadata)]
        }
        LeafBody::DeliveryReported { delivery, channel, notice, attempts, .. } => {
            let metadata = details!(
                delivery_id = delivery.to_string(),
                channel = channel.clone(),
                event = notice.name().into(),
                attempts = *attempts,
                error = reason.map(Into::into)
            );
            vec![line(leaf.body.kind(), SYSTEM, metadata)]
        }
        LeafBody::RowsRead(_)
        | LeafBody::Drifted(..)
        | LeafBody::Revised(_)
        | LeafBody::Retention(_) => {
            let metadata = EventDetails {
                reason: Some(reason.map(Into::into)),
                ..from_leaf(audit_json::metadata(&leaf.body))
            };
            vec![line(leaf.body.kind(), actor, metadata)]
        }
        LeafBody::RollbackBegan(rollback) => {
            vec![line(leaf.body.kind(), actor, details!(rollback = rollback.to_string()))]
        }
        LeafBody::People(_) | LeafBody::Evidence(_) | LeafBody::Undo(_) => {
            vec![line(leaf.body.kind(), actor, from_leaf(audit_json::metadata(&leaf.body)))]
        }
        other => vec![line(other.kind(), actor, EventDetails::default())],
    }
}

/// A vote, and the approval if it is the last one.
fn approved(body: &LeafBody, actor: &str, detail: &LeafDetail) -> Vec<Line> {
    let LeafBody::Approved { digest, votes, required, credential, origin, .. } = body else {
        return Vec::new();
    };
    let (digest, reason) = (digest.to_string(), detail.reason.as_deref());
    let counts = details!(
        votes = *votes,
        required = *required,
        reason = reason.map(Into::into),
        approval_digest = Some(digest),
        voted_by = detail.voters.clone()
    );
    let mut lines = Vec::new();
    if *required > 1 || origin.is_some_and(|origin| origin.is_confirmation) {
        let origin = from_leaf(origin.map(|origin| Origin::new(*credential, origin)));
        let metadata = EventDetails { leaf: origin.leaf, ..counts };
        lines.push(line(body.kind(), actor, metadata));
    }
    if votes >= required {
        if *required > 1 {
            let counts = details!(votes = *votes, required = *required);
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
    explained: Option<&str>,
    policy_version: u64,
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
        details!(
            destination = proposal.destination.clone(),
            policy = proposal.policy.clone(),
            on_behalf_of = proposal.on_behalf_of.clone(),
            trigger = proposal.trigger.clone()
        ),
    ));
    lines.push(line(
        "policy_checked",
        SYSTEM,
        details!(
            result = Some(phase.status().into()),
            reason = explained.map(Into::into),
            policy_version = policy_version
        ),
    ));
    match phase {
        Phase::Allowed => {
            let metadata = details!(policy = proposal.policy.clone(), auto = true);
            lines.push(line("approved", SYSTEM, metadata));
        }
        Phase::Blocked => {
            lines.push(line("blocked", SYSTEM, details!(reason = explained.map(Into::into))));
        }
        _ => {}
    }
    lines
}

/// A cancellation after the approval request, if any, was answered.
fn withdrawn(detail: &LeafDetail) -> Vec<Line> {
    let actor = detail.actor_name.as_deref().unwrap_or(SYSTEM);
    vec![line("cancelled", actor, details!(reason = detail.reason.clone()))]
}

fn ended(phase: Phase, actor: &str, reason: Option<&str>) -> Vec<Line> {
    match phase {
        Phase::Rejected => vec![
            state_changed(actor, "waiting_input", "answered", reason),
            line(
                "rejected",
                actor,
                details!(reason = reason.map(Into::into), rejector = actor.into()),
            ),
        ],
        Phase::Cancelled => vec![
            state_changed(actor, "waiting_input", "cancelled", reason),
            line("approval_cancelled", actor, details!(reason = reason.map(Into::into))),
        ],
        Phase::Expired => vec![line("expired", SYSTEM, details!(on_no_response = "reject".into()))],
        other => vec![line(other.name(), actor, details!(reason = reason.map(Into::into)))],
    }
}
