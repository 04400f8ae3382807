//! The response to a submit: the format of existing clients, with additional precise members.
//!
//! Invariant: built from the state at which the intent was accepted, so that a replay is identical.

use axum::http::StatusCode;
use ledger::{Content, Duplicate, Head, OpenIntent};
use serde::Serialize;
use types::{IntentId, Phase, Proposal, Reason};

use crate::compat::approval_asks::PROVIDER;
use crate::intents::view::{
    ReasonView, approval_interaction_id, explanation, message_id, profile_metadata, reason_code,
    score,
};
use crate::response::answer::Success;
use crate::response::problem::Problem;
use crate::response::redaction::redaction_view;
use crate::response::times::iso;

/// Where the response is embedded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Embedding {
    /// As the body.
    Body,
    /// As a line of a batch's response, where `status` is the HTTP status and its own is renamed.
    Line,
}

/// The status of existing clients, under its name in this place.
#[derive(Serialize)]
struct Word {
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    answer_status: Option<&'static str>,
}

impl Word {
    fn at(place: Embedding, word: &'static str) -> Self {
        let (status, answer_status) = match place {
            Embedding::Body => (Some(word), None),
            Embedding::Line => (None, Some(word)),
        };
        Self { status, answer_status }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Accepted<'a> {
    proposal_id: &'a str,
    intent_id: &'a str,
    message_id: &'a str,
    #[serde(flatten)]
    word: Word,
    phase: &'static str,
    approval_state: Option<&'static str>,
    approval_link_token: Option<&'a str>,
    approval_interaction_id: Option<String>,
    approval_provider: Option<&'static str>,
    required_approval_factors: [&'a str; 0],
    assurance_level: Option<&'a str>,
    profile: Option<&'a str>,
    profile_summary: Option<String>,
    standing_approval_id: Option<String>,
    required_approvals: u32,
    block_reason: Option<&'a str>,
    expires_at: &'a str,
    risk_score: f64,
    risk_level: &'static str,
    risk_factors: &'a [String],
    #[serde(flatten)]
    ours: NativeFields<'a>,
}

/// The same in snake case, and members that existing clients do not know.
#[derive(Serialize)]
struct NativeFields<'a> {
    intent_id: &'a str,
    message_id: &'a str,
    required_approvals: u32,
    risk_factors: &'a [String],
    revision: u32,
    resource: &'a str,
    trigger: Option<&'a str>,
    policy_version: u64,
    audit_leaf: u64,
    approval_digest: String,
    record_count: Option<u64>,
    reasons: Vec<ReasonView<'a>>,
    reason_code: &'a str,
    reason_detail: Option<&'a str>,
    block_reason: Option<&'a str>,
    risk_score: f64,
    risk_level: &'static str,
    #[serde(skip_serializing_if = "Option::is_none")]
    rate_limit_ends_at: Option<String>,
    created_at: String,
    expires_at: &'a str,
}

/// 200: the intent was created, whatever was decided.
pub(crate) fn accepted(head: &Head, content: &Content, place: Embedding) -> Success {
    let (id, message_id) = (head.id.to_string(), message_id(head.id));
    let decision = &content.decision;
    let held = head.phase == Phase::Held;
    let explained = explanation(decision);
    let objection = explained.filter(|_| head.phase != Phase::Allowed);
    let expires_at = iso(head.expires_at);
    let answer = Success::ok(&Accepted {
        proposal_id: &id,
        intent_id: &id,
        message_id: &message_id,
        word: Word::at(place, head.phase.status()),
        phase: head.phase.name(),
        approval_state: held.then_some("waiting_input"),
        approval_link_token: None,
        approval_interaction_id: held.then(|| approval_interaction_id(head.id)),
        approval_provider: held.then_some(PROVIDER),
        required_approval_factors: [],
        assurance_level: None,
        profile: content.proposal.profile.as_deref(),
        profile_summary: profile_summary(&content.proposal),
        standing_approval_id: head.standing.map(|id| id.to_string()),
        required_approvals: head.approval.rule.count.max(1),
        block_reason: objection,
        expires_at: &expires_at,
        risk_score: score(&content.risk),
        risk_level: content.risk.level.name(),
        risk_factors: &content.risk.factors,
        ours: NativeFields {
            intent_id: &id,
            message_id: &message_id,
            required_approvals: head.approval.rule.count.max(1),
            risk_factors: &content.risk.factors,
            revision: head.revision,
            resource: &content.proposal.destination,
            trigger: content.proposal.trigger.as_deref(),
            policy_version: decision.policy_version,
            audit_leaf: head.first_leaf,
            approval_digest: head.approval.digest.to_string(),
            record_count: content.record_count,
            reasons: decision.reasons.iter().map(ReasonView::of).collect(),
            reason_code: reason_code(decision),
            reason_detail: explained,
            rate_limit_ends_at: decision.rate_limit_ends_at.map(iso),
            block_reason: objection,
            risk_score: score(&content.risk),
            risk_level: content.risk.level.name(),
            created_at: iso(head.submitted_at),
            expires_at: &expires_at,
        },
    });
    match &content.redacted {
        None => answer,
        Some(redaction) => answer.with("redacted", &redaction_view(redaction)),
    }
}

/// The description of the action for people.
pub(crate) fn profile_summary(proposal: &Proposal) -> Option<String> {
    let profile = proposal.profile.as_deref()?;
    policy::profiles::summary(profile, profile_metadata(proposal).as_ref())
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Repeated<'a> {
    proposal_id: &'a str,
    intent_id: &'a str,
    #[serde(flatten)]
    word: Word,
    block_reason: &'a str,
    existing_status: &'static str,
    /// Status and phase are those of the first intent.
    #[serde(rename = "duplicate_of")]
    duplicate_of: &'a str,
    phase: &'static str,
    gate: Option<&'a str>,
    rule: &'a str,
    window_ends_at: Option<String>,
    #[serde(rename = "block_reason")]
    block_reason_snake: &'a str,
}

/// 409: a duplicate; the ids are those of the first intent.
pub(crate) fn duplicate(found: &Duplicate, place: Embedding) -> Success {
    let id = found.first.to_string();
    Success::new(
        StatusCode::CONFLICT,
        &Repeated {
            proposal_id: &id,
            intent_id: &id,
            word: Word::at(place, "duplicate_blocked"),
            block_reason: &found.message,
            existing_status: found.phase.status(),
            duplicate_of: &id,
            phase: found.phase.name(),
            gate: found.gate.as_deref(),
            rule: &found.rule,
            window_ends_at: found.window_ends_at.map(iso),
            block_reason_snake: &found.message,
        },
    )
}

#[derive(Serialize)]
struct Joined<'a> {
    joined: bool,
    #[serde(rename = "proposalId")]
    proposal_id: &'a str,
    #[serde(rename = "intentId")]
    intent_id_camel: &'a str,
    intent_id: &'a str,
    #[serde(flatten)]
    word: Word,
    phase: &'static str,
    revision: u32,
    approval_digest: String,
    required_approvals: u32,
    expires_at: String,
    message: String,
}

/// 200: no intent was created, since an equal one is open.
pub(crate) fn joined(open: &OpenIntent, place: Embedding) -> Success {
    let (id, phase) = (open.id.to_string(), open.phase.name());
    Success::ok(&Joined {
        joined: true,
        proposal_id: &id,
        intent_id_camel: &id,
        intent_id: &id,
        word: Word::at(place, open.phase.status()),
        phase,
        revision: open.revision,
        approval_digest: open.approval_digest.to_string(),
        required_approvals: open.required_approvals,
        expires_at: iso(open.expires_at),
        message: format!("joined the equal intent {id}, which is {phase}; no new one was created"),
    })
}

/// 409: no intent was created, since the submit refuses twins and may have some.
pub(crate) fn twins_open(twins: &[IntentId], is_complete: bool) -> Problem {
    let cause = match twins.first() {
        Some(first) => format!("{first} is open, and has the same resource, action and payload"),
        None => {
            "the gate has not indexed all open intents yet, and one may be the same call".into()
        }
    };
    let message = format!("{cause}; if this call is not a retry, submit it again without `twins`");
    Problem::new(StatusCode::CONFLICT, "twins_open", message)
        .with("twins", twins.iter().map(ToString::to_string).collect::<Vec<_>>())
        .with("complete", is_complete)
}

/// A simulated decision, with its reasons as in [`accepted`].
pub(crate) fn reason_views(reasons: &[Reason]) -> Vec<ReasonView<'_>> {
    reasons.iter().map(ReasonView::of).collect()
}
