//! The policy's decision about an intent, rule by rule.

use ledger::forms::intents::{Content, Head};
use serde::Serialize;
use types::{Outcome, Phase};

use crate::access::permission::Permission;
use crate::approvals::evidence::{EvidenceKey, read_evidence};
use crate::intents::read::intent_id;
use crate::intents::view::{
    decision_id, explanation, legacy_verdict, reason_code, reason_views, score,
};
use crate::operation::{Operation, READ, get};
use crate::request::call::Authed;
use crate::response::answer::Answered;
use crate::response::redaction::redaction_view;
use crate::response::times::iso;

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("getDecision", "/v1/intents/{id}/decision", Permission::READ_INTENT, decision)
            .summary("Read an intent's policy decision")
            .query(READ),
    ]
}

/// What `policy_snapshot` has as text.
#[derive(Serialize)]
struct PolicySnapshot<'a> {
    policy: Option<&'a str>,
    destination: &'a str,
}

async fn decision(call: Authed) -> Answered<api::Decision> {
    const UNKNOWN: &str = "No decision found for this intent";
    let id = intent_id(&call, UNKNOWN)?;
    let namespace = call.namespace();
    let key = EvidenceKey::of(&call.app.gate);
    call.answer(|state, reader, _| {
        let head =
            reader.intent(state, id).map_err(|problem| problem.instead_of_unknown(UNKNOWN))?;
        let (content, _) = reader.content(state, &head, head.revision)?;
        let evidence = read_evidence(state, &key, namespace, &head, &content)?;
        Ok(decision_view(&head, &content, evidence))
    })
    .await
}

fn decision_view(head: &Head, content: &Content, evidence: Option<api::Evidence>) -> api::Decision {
    let decision = &content.decision;
    let decided = match decision.outcome {
        Outcome::Allow => Phase::Allowed,
        Outcome::Block => Phase::Blocked,
        Outcome::Hold | Outcome::Duplicate => Phase::Held,
    };
    let held = decided == Phase::Held;
    let explained = explanation(decision);
    let objection = explained.filter(|_| decided != Phase::Allowed);
    let proposal = &content.proposal;
    let snapshot =
        PolicySnapshot { policy: proposal.policy.as_deref(), destination: &proposal.destination };
    api::Decision {
        id: decision_id(head.id),
        intent_id: head.id.to_string(),
        status: decided.status().into(),
        reason_code: reason_code(decision).into(),
        reason_detail: explained.map(Into::into),
        risk_score: score(&content.risk),
        risk_level: content.risk.level.name().into(),
        required_approvals: if held { head.approval.rule.count.max(1) } else { 0 },
        evaluated_at: iso(decision.at),
        approval_evidence: evidence,
        phase: head.phase.name().into(),
        outcome: decision.outcome.name().into(),
        reasons: reason_views(&decision.reasons),
        block_reason: objection.map(Into::into),
        policy_version: decision.policy_version,
        policy_digest: decision.policy_digest.map(|digest| digest.to_string()),
        rules_digest: decision.rules_digest.to_string(),
        approval_digest: head.approval.digest.to_string(),
        revision: head.revision,
        risk_factors: content.risk.factors.clone(),
        redacted: content.redacted.as_ref().map(redaction_view),
        legacy: api::legacy::LegacyDecision {
            policy_snapshot: serde_json::to_string(&snapshot).unwrap_or_default(),
            verdict: legacy_verdict(objection, &content.risk),
        },
    }
}
