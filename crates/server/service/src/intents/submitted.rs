//! The response to a submit: the format of existing clients, with additional precise members.
//!
//! Invariant: built from the state at which the intent was accepted, so that a replay is identical
//! except for what holds the intent back, and a note if its write is in doubt or undone.

use api::legacy::{LegacyCreated, LegacyDuplicate, LegacyIds};
use gate::ErrorCode;
use http::{HeaderMap, HeaderName, StatusCode};
use ledger::decide;
use ledger::forms::intents::{Content, Head};
use ledger::forms::{Duplicate, OpenIntent};
use ledger::query::Holdup;
use types::{IntentId, Phase, Proposal};

use crate::compat::approval_asks::PROVIDER;
use crate::intents::view::{
    approval_interaction_id, explanation, legacy_verdict, message_id, profile_metadata,
    reason_code, reason_views, score,
};
use crate::response::answer::{Answer, append_json, json_bytes};
use crate::response::problem::Problem;
use crate::response::redaction::redaction_view;
use crate::response::times::iso;

const PREFER: HeaderName = HeaderName::from_static("prefer");

/// Room for a minimal answer without an order.
const MINIMAL_BYTES: usize = 256;

/// How much the answer says about an allowed intent. Other answers always have all their members.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AnswerForm {
    Full,
    /// The request has `Prefer: return=minimal`.
    Minimal,
}

impl AnswerForm {
    /// As RFC 7240 says, the first `return` counts, and unknown preferences are ignored.
    pub(crate) fn preferred(headers: &HeaderMap) -> Self {
        let lists = headers.get_all(PREFER).into_iter().filter_map(|list| list.to_str().ok());
        let preferred = lists.flat_map(|list| list.split(',')).find_map(|preference| {
            let (name, value) = preference.split(';').next()?.split_once('=')?;
            name.trim().eq_ignore_ascii_case("return").then(|| value.trim().trim_matches('"'))
        });
        if preferred == Some("minimal") { Self::Minimal } else { Self::Full }
    }

    /// A minimal answer has no room to say that a write is in doubt or undone.
    pub(crate) fn for_answer(self, meaning: decide::Answer) -> Self {
        if caveat(meaning).is_some() { Self::Full } else { self }
    }
}

/// The answer to a submit, before it becomes a response or a line of a batch.
pub(crate) enum SubmitOutcome {
    Intent(Box<api::SubmitAnswer>),
    Minimal(Box<api::MinimalAnswer>),
    Duplicate(Box<api::DuplicateAnswer>),
}

impl SubmitOutcome {
    /// Adds a warning about the request.
    pub(crate) fn with_warning(mut self, warning: Option<api::FieldWarning>) -> Self {
        let Some(warning) = warning else { return self };
        match &mut self {
            Self::Intent(body) => body.intent.warnings.push(warning),
            Self::Minimal(body) => body.intent.warnings.push(warning),
            Self::Duplicate(body) => body.duplicate.warnings.push(warning),
        }
        self
    }

    /// Adds what holds the intent back.
    pub(crate) fn with_holdup(mut self, holdup: &Holdup) -> Self {
        let shown = (holdup.reason.map(Into::into), holdup.frozen_by.map(|id| id.to_string()));
        match &mut self {
            Self::Intent(body) => (body.intent.held_back, body.intent.frozen_by) = shown,
            Self::Minimal(body) => (body.intent.held_back, body.intent.frozen_by) = shown,
            Self::Duplicate(_) => {}
        }
        self
    }

    /// Says so if the submit repeats a write that is in doubt or undone.
    pub(crate) fn with_meaning(mut self, meaning: decide::Answer) -> Self {
        let undone_by = match meaning {
            decide::Answer::Undone(rollback) => Some(rollback.to_string()),
            _ => None,
        };
        match &mut self {
            Self::Intent(body) => {
                body.intent.message = caveat(meaning).or(body.intent.message.take());
                body.intent.undone_by = undone_by;
            }
            Self::Duplicate(body) => body.duplicate.undone_by = undone_by,
            Self::Minimal(_) => {}
        }
        self
    }

    /// Adds the order that the request has claimed.
    pub(crate) fn with_order(mut self, order: api::ClaimedOrder) -> Self {
        match &mut self {
            Self::Intent(body) => body.order = Some(order),
            Self::Minimal(body) => body.order = Some(order),
            Self::Duplicate(_) => {}
        }
        self
    }

    /// Adds the end that the request has waited for.
    pub(crate) fn with_end(mut self, ended: Box<api::Ended>) -> Self {
        match &mut self {
            Self::Intent(body) => body.ended = Some(ended),
            Self::Minimal(body) => body.ended = Some(ended),
            Self::Duplicate(_) => {}
        }
        self
    }

    /// Says whether the gate carries the intent out by itself.
    pub(crate) fn set_runs_on_approval(&mut self, runs: bool) {
        match self {
            Self::Intent(body) => body.runs_on_approval = runs,
            Self::Minimal(body) => body.runs_on_approval = runs,
            Self::Duplicate(_) => {}
        }
    }

    /// As the response to a single request.
    pub(crate) fn response(&self, answer: &gate::CommandReply) -> Answer<api::SubmitAnswer> {
        let response = match self {
            Self::Intent(body) => Answer::ok(&**body),
            Self::Minimal(body) => Answer::bytes(StatusCode::OK, json_bytes(body, MINIMAL_BYTES)),
            Self::Duplicate(body) => Answer::new(StatusCode::CONFLICT, body).alternative(),
        };
        response.committed(answer)
    }

    /// Appends it as a line of a batch's response, with its status and headers as members.
    pub(crate) fn append_line(self, answer: &gate::CommandReply, text: &mut Vec<u8>) {
        let idempotency_replayed = answer.unwrapped().1;
        let (status, answer_status, intent, duplicate) = match self {
            Self::Intent(body) => (StatusCode::OK, body.status, Some(body.intent), None),
            Self::Duplicate(body) => {
                (StatusCode::CONFLICT, body.status, None, Some(body.duplicate))
            }
            Self::Minimal(body) => {
                let line = api::MinimalLine {
                    status: StatusCode::OK.as_u16(),
                    idempotency_replayed,
                    gate_index: answer.index.0,
                    gate_term: answer.term,
                    answer_status: body.status,
                    intent: body.intent,
                };
                return append_json(text, &line);
            }
        };
        let line = api::BatchLine {
            status: status.as_u16(),
            idempotency_replayed,
            retry_after: None,
            gate_index: Some(answer.index.0),
            gate_term: Some(answer.term),
            answer_status: Some(answer_status.to_string()),
            intent,
            duplicate,
            problem: None,
        };
        append_json(text, &line);
    }
}

fn caveat(meaning: decide::Answer) -> Option<String> {
    let state = match meaning {
        decide::Answer::InDoubt => "whose outcome is unknown until a reviewer resolves it".into(),
        decide::Answer::Undone(rollback) => format!("that {rollback} has undone, or may have"),
        _ => return None,
    };
    Some(format!("this repeats a write {state}; no new intent was created"))
}

/// 200: the intent was created, whatever was decided.
pub(crate) fn accepted(head: &Head, content: &Content, form: AnswerForm) -> SubmitOutcome {
    if form == AnswerForm::Full || !matches!(head.phase, Phase::Allowed | Phase::Claimed) {
        return SubmitOutcome::Intent(full_answer(head, content));
    }
    let intent = api::AllowedIntent {
        intent_id: head.id.to_string(),
        phase: head.phase.name().into(),
        revision: head.revision,
        audit_leaf: head.first_leaf,
        reasons: reason_views(&content.decision.reasons),
        held_back: None,
        frozen_by: None,
        warnings: Vec::new(),
    };
    let status = head.phase.status().into();
    SubmitOutcome::Minimal(Box::new(api::MinimalAnswer {
        status,
        intent,
        order: None,
        runs_on_approval: false,
        ended: None,
    }))
}

fn full_answer(head: &Head, content: &Content) -> Box<api::SubmitAnswer> {
    let mut answer = answer_about(&OpenIntent {
        id: head.id,
        phase: head.phase,
        revision: head.revision,
        approval_digest: head.approval.digest,
        required_approvals: head.approval.rule.count.max(1),
        expires_at: head.expires_at,
    });
    let Content { decision, proposal, risk, .. } = content;
    let (held, message_id) = (head.phase == Phase::Held, message_id(head.id));
    let explained = explanation(decision);
    let objection = explained.filter(|_| head.phase != Phase::Allowed);
    answer.intent.created = Some(api::Created {
        message_id: message_id.clone(),
        resource: proposal.destination.clone(),
        trigger: proposal.trigger.clone(),
        profile: proposal.profile.clone(),
        profile_summary: profile_summary(proposal),
        standing_approval_id: head.standing.map(|id| id.to_string()),
        owner_may_confirm: head.is_confirmable(decision).then_some(true),
        policy_version: decision.policy_version,
        audit_leaf: head.first_leaf,
        record_count: content.record_count,
        reasons: reason_views(&decision.reasons),
        reason_code: reason_code(decision).into(),
        reason_detail: explained.map(Into::into),
        block_reason: objection.map(Into::into),
        risk_score: score(risk),
        risk_level: risk.level.name().into(),
        risk_factors: risk.factors.clone(),
        rate_limit_ends_at: decision.rate_limit_ends_at.map(iso),
        created_at: iso(head.submitted_at),
        redacted: content.redacted.as_ref().map(redaction_view),
        legacy: LegacyCreated {
            message_id,
            approval_state: held.then(|| "waiting_input".into()),
            approval_link_token: None,
            approval_interaction_id: held.then(|| approval_interaction_id(head.id)),
            approval_provider: held.then(|| PROVIDER.into()),
            required_approval_factors: Vec::new(),
            assurance_level: None,
            required_approvals: answer.intent.required_approvals,
            expires_at: answer.intent.expires_at.clone(),
            risk_factors: risk.factors.clone(),
            verdict: legacy_verdict(objection, risk),
        },
    });
    answer
}

/// The description of the action for people.
pub(crate) fn profile_summary(proposal: &Proposal) -> Option<String> {
    let profile = proposal.profile.as_deref()?;
    policy_compiler::profiles::summary(profile, profile_metadata(proposal).as_ref())
}

/// 409: a duplicate; the ids are those of the first intent.
pub(crate) fn duplicate(found: &Duplicate) -> api::DuplicateAnswer {
    let id = found.first.to_string();
    let duplicate = api::Duplicate {
        duplicate_of: id.clone(),
        phase: found.phase.name().into(),
        gate: found.gate.clone(),
        rule: found.rule.clone(),
        window_ends_at: found.window_ends_at.map(iso),
        block_reason: found.message.clone(),
        undone_by: None,
        warnings: Vec::new(),
        legacy: LegacyDuplicate {
            ids: LegacyIds { proposal_id: id.clone(), intent_id: id },
            block_reason: found.message.clone(),
            existing_status: found.phase.status().into(),
        },
    };
    api::DuplicateAnswer { status: api::Status::DuplicateBlocked, duplicate }
}

/// 200: no intent was created, since an equal one is open.
pub(crate) fn joined(open: &OpenIntent) -> SubmitOutcome {
    let (id, phase, mut answer) = (open.id, open.phase.name(), answer_about(open));
    answer.intent.joined = true;
    answer.intent.message =
        Some(format!("joined the equal intent {id}, which is {phase}; no new one was created"));
    SubmitOutcome::Intent(answer)
}

/// 409: no intent was created, since the submit refuses twins and may have some.
pub(crate) fn twins_open(
    twins: &[IntentId],
    of_other_keys: &[IntentId],
    without_call_metadata: &[IntentId],
    is_complete: bool,
) -> Problem {
    let cause = match twins.first() {
        Some(first) => format!("{first} is open, and has the same resource, action and payload"),
        None => {
            "the gate has not indexed all open intents yet, and one may be the same call".into()
        }
    };
    let message = format!("{cause}; if this call is not a retry, submit it again without `twins`");
    let texts = |ids: &[IntentId]| ids.iter().map(ToString::to_string).collect::<Vec<_>>();
    Problem::new(ErrorCode::TwinsOpen, message)
        .with(|body| &mut body.twins, texts(twins))
        .with(|body| &mut body.twins_of_other_keys, texts(of_other_keys))
        .with(|body| &mut body.twins_without_call_metadata, texts(without_call_metadata))
        .with(|body| &mut body.complete, is_complete)
}

/// The members that a created and a joined intent share.
fn answer_about(open: &OpenIntent) -> Box<api::SubmitAnswer> {
    let id = open.id.to_string();
    Box::new(api::SubmitAnswer {
        status: open.phase.status().into(),
        intent: api::Submitted {
            intent_id: id.clone(),
            phase: open.phase.name().into(),
            revision: open.revision,
            approval_digest: open.approval_digest.to_string(),
            required_approvals: open.required_approvals,
            expires_at: iso(open.expires_at),
            created: None,
            joined: false,
            message: None,
            undone_by: None,
            held_back: None,
            frozen_by: None,
            warnings: Vec::new(),
            legacy: LegacyIds { proposal_id: id.clone(), intent_id: id },
        },
        order: None,
        runs_on_approval: false,
        ended: None,
        notes: api::ReviewNotes::default(),
        audit_proof: None,
    })
}
