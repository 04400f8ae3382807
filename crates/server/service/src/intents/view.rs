//! Intents in responses: the flat row of existing clients, with additional precise members.
//!
//! Invariant: no server paths, link tokens or keys; unknown values are null.

use gate::Description;
use ledger::forms::intents::{Content, Decision, Factor, Head};
use serde_json::{Number, Value};
use types::limits::HITS_MAX;
use types::{
    Digest, IntentId, LogTime, Outcome, PayloadKind, Phase, Proposal, Reason, Risk, RuleSource,
};

use crate::request::money::dollars;
use crate::response::redaction::redaction_view;
use crate::response::times::iso;

/// The findings of rules.
pub(crate) fn reason_views(reasons: &[Reason]) -> Vec<api::Reason> {
    reasons.iter().map(reason_view).collect()
}

fn reason_view(reason: &Reason) -> api::Reason {
    let (gate, policy) = match &reason.source {
        RuleSource::Gate(name) => (Some(name.as_str()), None),
        RuleSource::Policy(name) => (None, Some(name.as_str())),
        RuleSource::Default => (None, Some("default_policy")),
        RuleSource::System => (None, None),
    };
    let place = &reason.place;
    let placed = !place.file.is_empty();
    let (hits, again) = hits_of(reason);
    api::Reason {
        gate: gate.map(Into::into),
        policy: policy.map(Into::into),
        rule: reason.rule.clone(),
        outcome: reason.outcome.name().into(),
        message: reason.message.clone(),
        file: placed.then(|| place.file.clone()),
        line: placed.then_some(place.line),
        hits,
        hits_total: reason.hits_total.saturating_sub(again),
        evaluation_failed: reason.is_evaluation_error().then_some(true),
    }
}

/// The hits of a reason without repetitions, and the number of those: a record whose key has two
/// fingerprints is found by both.
fn hits_of(reason: &Reason) -> (Vec<api::Hit>, u64) {
    let by_keys = reason.rule == "idempotency_key";
    let (mut shown, mut again) = (Vec::new(), 0);
    for hit in reason.hits.iter().take(HITS_MAX) {
        if by_keys && shown.iter().any(|shown: &api::Hit| shown.path == hit.path) {
            again += 1;
        } else {
            shown.push(api::Hit { path: hit.path.clone(), excerpt: hit.excerpt.clone() });
        }
    }
    (shown, again)
}

/// The message of the most severe rule.
pub(crate) fn explanation(decision: &Decision) -> Option<&str> {
    decision.reasons.first().map(|reason| reason.message.as_str())
}

/// The code of existing clients, else the name of the most severe rule.
pub(crate) fn reason_code(decision: &Decision) -> &str {
    let rule = decision.reasons.first().map_or("", |reason| reason.rule.as_str());
    match (decision.outcome, rule) {
        (Outcome::Allow, ledger::decide::STANDING_RULE) => "standing_approval_applied",
        (Outcome::Allow, _) => "approved_by_policy",
        (
            Outcome::Hold,
            ""
            | "require_approval"
            | "require_approval_over"
            | "auto_approve_under"
            | "require_approval_for"
            | "awaiting_review",
        ) => "manual_review_required",
        (Outcome::Block, "block_if_terms") => "blocked_term_detected",
        (Outcome::Block, "destinations") => "destination_not_allowed",
        (_, rule) => rule,
    }
}

/// A score from 0 to 1 for existing clients.
pub(crate) fn score(risk: &Risk) -> Number {
    // The quotient is finite, so it is a JSON number.
    Number::from_f64(f64::from(risk.score_hundredths) / 100.0).unwrap_or_else(|| 0.into())
}

/// The members of a decision under their older names.
pub(crate) fn legacy_verdict(
    block_reason: Option<&str>,
    risk: &Risk,
) -> api::legacy::LegacyVerdict {
    api::legacy::LegacyVerdict {
        block_reason: block_reason.map(Into::into),
        risk_score: score(risk),
        risk_level: risk.level.name().into(),
    }
}

/// The message id of an intent: derived, so that it is the same on every node.
pub(crate) fn message_id(id: IntentId) -> String {
    let digest = Digest::of_parts(&[b"message", &id.0.to_be_bytes()]);
    let mut text = format!("msg_{digest}");
    text.truncate("msg_".len() + 24);
    text
}

/// One approval interaction per intent.
pub(crate) fn approval_interaction_id(id: IntentId) -> String {
    format!("gai_{:016x}", id.0)
}

/// The agent's metadata, parsed if a typed profile needs it.
pub(crate) fn profile_metadata(proposal: &Proposal) -> Option<Value> {
    proposal.profile.as_ref()?;
    proposal.metadata.as_deref().and_then(|text| serde_json::from_str(text).ok())
}

/// Hash of the fields that the intent's typed profile requires.
pub(crate) fn profile_fields_hash(proposal: &Proposal) -> Option<String> {
    let profile = proposal.profile.as_deref()?;
    let hash =
        policy_compiler::profiles::fields_hash(profile, profile_metadata(proposal).as_ref())?;
    Some(hash.to_string())
}

/// One policy decision per intent.
pub(crate) fn decision_id(id: IntentId) -> String {
    format!("dec_{:016x}", id.0)
}

/// The state of the approval request, in the terms of existing clients.
pub(crate) fn approval_state(phase: Phase) -> &'static str {
    match phase {
        Phase::Held => "waiting_input",
        Phase::Allowed
        | Phase::Claimed
        | Phase::InDoubt
        | Phase::Succeeded
        | Phase::Delivered
        | Phase::Failed
        | Phase::Rejected => "answered",
        Phase::Blocked => "failed",
        Phase::Cancelled | Phase::Superseded => "cancelled",
        Phase::Expired => "expired",
    }
}

/// The summary of an intent, with the reference if the payload is one. Lists and single intents
/// differ in how they write the times of approval links.
pub(crate) fn summary(
    head: &Head,
    content: &Content,
    reference: Option<String>,
    link_time: fn(LogTime) -> api::LinkTime,
) -> api::IntentSummary {
    let proposal = &content.proposal;
    let reason = block_reason(head, content);
    let expires_at = iso(head.expires_at);
    let hash = proposal.payload_digest;
    let used_at = head.link.and_then(|mark| mark.used_at);
    let hash = hash.filter(|_| proposal.payload_kind != PayloadKind::Reference);
    // The estimate was about the agent's own payload. Older revisions have kept it.
    let value = proposal.value_usd_micros.filter(|_| head.revised.is_none());
    api::IntentSummary {
        id: head.id.to_string(),
        sender_agent_id: head.agent.to_string(),
        payload_path: reference,
        payload_hash: hash.map(|digest| digest.to_string()),
        payload_type: proposal.payload_type.clone(),
        policy_id: proposal.policy.clone(),
        status: head.phase.status().into(),
        block_reason: reason.map(Into::into),
        created_at: iso(head.submitted_at),
        expires_at: expires_at.clone(),
        changes_requested: changes_requested(head),
        on_behalf_of: proposal.on_behalf_of.clone(),
        on_behalf_of_verified: proposal.verified_user().is_some(),
        run: content.run().map(Into::into),
        traceparent: content.trace.map(|trace| trace.to_string()),
        idempotency_key: proposal.idempotency_key.clone(),
        risk_score: score(&content.risk),
        risk_level: content.risk.level.name().into(),
        sensitivity_tags: tags(proposal),
        estimated_records: proposal.record_count_claim.max(content.record_count),
        estimated_value_usd: value.map(dollars),
        action: proposal.action.clone(),
        approved_at: head.allowed_at.map(iso),
        message_id: message_id(head.id),
        approval_link_expires_at: head.link.map(|_| link_time(head.expires_at)),
        approval_link_used_at: used_at.map(link_time),
        profile_id: proposal.profile.clone(),
        profile_fields_hash: profile_fields_hash(proposal),
        required_approvals: head.approval.rule.count.max(1),
        owner_may_confirm: head.is_confirmable(&content.decision).then_some(true),
        standing_approval_id: head.standing.map(|id| id.to_string()),
        has_approval_link: head.link.is_some(),
        phase: head.phase.name().into(),
        revision: head.revision,
        resource: proposal.destination.clone(),
        trigger: proposal.trigger.clone(),
        record_count: content.record_count,
        counted: content.counted.clone(),
        approval_digest: head.approval.digest.to_string(),
        policy_version: content.decision.policy_version,
        reason_code: reason_code(&content.decision).into(),
        reason_detail: explanation(&content.decision).map(Into::into),
        effect: head.effect.map(types::Effect::name).map(Into::into),
        changed_at: iso(head.changed_at),
        redacted: content.redacted.as_ref().map(redaction_view),
        legacy: api::legacy::LegacyIntent {
            intent_id: Some(head.id.to_string()),
            destination: proposal.destination.clone(),
            approval_state: approval_state(head.phase).into(),
            expires_at,
            verdict: legacy_verdict(reason, &content.risk),
        },
    }
}

/// The title and the key fields of an intent.
pub(crate) fn description_view(description: &Description) -> api::Description {
    let key_fields = description.key_fields.iter().map(|field| api::KeyField {
        name: field.name.clone(),
        value: field.value.clone(),
        omitted_characters: Some(field.omitted_chars).filter(|count| *count > 0),
    });
    api::Description {
        title: description.title.clone(),
        key_fields: key_fields.collect(),
        more_fields: description.more_fields,
        is_destructive: description.is_destructive,
    }
}

/// The layout of an intent's payload.
pub(crate) fn payload_view(Description { view, declared, .. }: Description) -> api::PayloadView {
    let parts = view.parts.into_iter().map(|(role, pointer)| (role.into(), pointer.into()));
    let marks = view.marks.iter().map(|mark| api::Mark {
        start: mark.start,
        end: mark.end,
        kind: mark.kind.name().into(),
    });
    let amount = declared.amount.map(|amount| api::DeclaredAmount {
        value: amount.digits(),
        currency: amount.currency,
        fields: amount.fields,
    });
    let single = declared.subjects.into_iter().filter(|subject| !subject.is_list);
    let subjects = single.map(|subject| (subject.name, subject.ids.concat().into())).collect();
    api::PayloadView {
        kind: view.kind.into(),
        parts: parts.collect(),
        marks: marks.collect(),
        amount,
        subjects,
    }
}

/// Whether the intent was rejected with a request to change it and submit it again.
pub(crate) fn changes_requested(head: &Head) -> bool {
    let rejection = head.decided.as_ref().and_then(|decided| decided.rejection);
    rejection.is_some_and(|rejection| rejection.requests_changes)
}

/// Why it is blocked: the reason of the person who rejected it, else that of policy.
pub(super) fn block_reason<'a>(head: &'a Head, content: &'a Content) -> Option<&'a str> {
    let decided = head.decided.as_ref().and_then(|decided| decided.reason.as_deref());
    match head.phase {
        // A step that is blocked when it is claimed keeps the decision that had allowed it.
        Phase::Blocked if head.step_of().is_some() && decided.is_some() => decided,
        Phase::Held | Phase::Blocked => explanation(&content.decision),
        Phase::Rejected | Phase::Cancelled | Phase::Superseded | Phase::Expired => decided,
        _ => None,
    }
}

/// A JSON string, as existing clients expect it.
fn tags(proposal: &Proposal) -> String {
    serde_json::to_string(&proposal.sensitivity_tags).unwrap_or_else(|_| "[]".into())
}

/// How a decision was authenticated, in the terms of existing clients.
pub(crate) fn factor(factor: Option<Factor>) -> &'static str {
    match factor {
        None => "manual.dashboard.v1",
        Some(Factor::Link) => "link.single_use.v1",
        Some(Factor::Slack) => "slack.button.v1",
    }
}

/// How a rejected intent was rejected, if not with a key.
pub(crate) fn rejected_through(head: &Head) -> Option<Factor> {
    let by_link = head.link.is_some_and(|mark| mark.rejected);
    head.rejected_through.or(by_link.then_some(Factor::Link))
}

#[cfg(test)]
mod tests {
    use types::{Hit, SourceLocation};

    use super::*;

    #[test]
    fn a_record_that_both_its_fingerprints_find_is_told_once() {
        let hit = |path: &str| Hit { path: path.into(), excerpt: "Ann@x.example".into() };
        let reason = |rule: &str| Reason {
            source: RuleSource::Gate("g".into()),
            rule: rule.into(),
            outcome: Outcome::Duplicate,
            message: String::new(),
            place: SourceLocation::default(),
            hits: ["$[0]", "$[1]", "$[0]"].map(hit).into(),
            hits_total: 3,
            identity: None,
        };
        for (rule, shown, total) in [("idempotency_key", 2, 2), ("block_if_terms", 3, 3)] {
            let reason = reason(rule);
            let view = reason_view(&reason);
            assert_eq!((view.hits.len(), view.hits_total), (shown, total), "{rule}");
        }
    }
}
