//! One intent with all related data, as JSON.
//!
//! Payload and metadata are stored as canonical JSON and embedded unchanged.

use std::sync::Arc;

use audit_json::votes::{with_origin, with_rejection};
use gate::{Audience, describe, outline};
use ledger::query::{Holdup, TrailPage};
use ledger::{Content, Delegated, Head, Vote};
use policy::PolicySet;
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};
use types::{IntentId, Outcome, PayloadKind, Phase};

use crate::compat::trail::{AuditRow, audit_rows};
use crate::intents::equals;
use crate::intents::grounds::{GroundsRows, GroundsView};
use crate::intents::payload_changes::{PayloadChanges, stored_value};
use crate::intents::submitted::profile_summary;
use crate::intents::view::{
    ReasonView, Row, approval_interaction_id, approval_state, factor, message_id, rejected_through,
};
use crate::response::answer::json_bytes;
use crate::response::times::iso;

/// Room for a view with a short trail, without its payload.
const VIEW_BYTES: usize = 3_584;

/// The ledger's rows of an intent.
pub(crate) struct Rows {
    pub(crate) head: Head,
    pub(crate) content: Content,
    pub(crate) payload: Option<Vec<u8>>,
    /// The policy in force, which may declare the title and the key fields.
    pub(crate) policies: Arc<PolicySet>,
    /// What the agent sent, if people have revised it.
    pub(crate) original: Option<(Content, Option<Vec<u8>>)>,
    pub(crate) trail: TrailPage,
    pub(crate) evidence: Option<Value>,
    /// The state of its preview.
    pub(crate) preview: Option<Value>,
    /// The rollback of this intent.
    pub(crate) rolled_back_by: Option<IntentId>,
    /// The agent's equal intents.
    pub(crate) equal: Vec<Head>,
    /// The rejection of an equal request.
    pub(crate) rejected_before: Option<Value>,
    /// Approvals that are no longer valid.
    pub(crate) void_votes: Vec<Vote>,
    /// Set if fewer people may approve it than required.
    pub(crate) too_few: Option<Value>,
    /// How far its approval has come, while it is held.
    pub(crate) approval: Option<Value>,
    /// Why the caller's approval would not be accepted; `None` if it would.
    pub(crate) why_not: Option<String>,
    /// Whether the cluster's feature level has requests for changes.
    pub(crate) may_request_changes: bool,
    /// Whether only its payload can still rule out a standing approval like it.
    pub(crate) may_be_coverable: bool,
    /// The name of who decided, if that may have been through a link.
    pub(crate) decider: Option<String>,
    /// What prevents its execution.
    pub(crate) holdup: Holdup,
    /// The destination that serves the resource, for callers that may read destinations.
    pub(crate) carried_out_by: Option<Value>,
    /// Whether the caller is its agent or may read all. A worker does not get the context.
    pub(crate) shows_context: bool,
    /// Its look-ups and budgets, for callers that may read all.
    pub(crate) grounds: Option<GroundsRows>,
}

/// One intent with all related data.
#[derive(Serialize)]
struct IntentDetail<'a> {
    #[serde(flatten)]
    row: Row<'a>,
    #[serde(rename = "intentId")]
    intent_id: String,
    /// The title, the key fields and the view.
    #[serde(flatten)]
    description: Map<String, Value>,
    payload: Box<RawValue>,
    /// How the payload differs from what the agent sent, if people have revised it.
    revised: Option<PayloadChanges>,
    metadata: Box<RawValue>,
    /// What the agent says about the call.
    context: Box<RawValue>,
    #[serde(flatten)]
    grounds: Option<GroundsView<'a>>,
    profile: Option<&'a str>,
    #[serde(rename = "profileSummary")]
    profile_summary: Option<String>,
    reasons: Vec<ReasonView<'a>>,
    votes: Vec<Value>,
    /// Approvals of people who were suspended or revoked since, or have another role.
    void_votes: Vec<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    too_few_approvers: Option<&'a Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    approval: Option<&'a Value>,
    you_may_approve: bool,
    may_request_changes: bool,
    /// Whether it is held, and a standing approval can cover intents of its kind.
    is_coverable: bool,
    why_not: Option<&'a str>,
    decided: Option<Value>,
    /// What prevents its execution, whatever people decide.
    held_back: Option<&'static str>,
    /// The freeze, if that is the reason.
    frozen_by: Option<String>,
    /// The newest order.
    execution_id: Option<String>,
    attempts: u32,
    carried_out_by: Option<&'a Value>,
    /// The intent that it rolls back.
    undoes: Option<String>,
    rolled_back_by: Option<String>,
    /// Equal intents of the agent that were held at the same time.
    equal_intents: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    rejected_before: Option<&'a Value>,
    /// `GET …/diff` returns it record by record.
    preview: Option<&'a Value>,
    manifest: Option<Value>,
    approval_evidence: Option<&'a Value>,
    approval_interactions: Vec<Value>,
    #[serde(rename = "auditTrail")]
    audit_trail: Vec<AuditRow>,
    /// Where the trail continues; `GET …/audit?after=` reads it.
    audit_next: Option<u64>,
}

impl Rows {
    /// The body of the answer.
    pub(crate) fn print(&self) -> Vec<u8> {
        let Self { head, content, payload, trail, evidence, carried_out_by, .. } = self;
        let proposal = &content.proposal;
        let reference = reference(content, payload.as_deref());
        let decided = |decided: &ledger::Decided| {
            let known = json!({
                "at": iso(decided.at),
                "by": decided.by.map(|by| by.to_string()),
                "name": decided.name,
                "agent_name": decided.by.map(|_| self.decider.as_ref().unwrap_or(&decided.name)),
                "factor": (head.phase == Phase::Rejected).then(|| factor(rejected_through(head))),
                "reason": decided.reason,
            });
            with_rejection(decided.rejection, known)
        };
        let votes = head.approval.votes.iter();
        let description = describe((content, payload.as_deref()), &self.policies, Audience::Detail);
        let view = IntentDetail {
            row: Row::of(head, content, reference.as_deref()),
            intent_id: head.id.to_string(),
            description: description.members_with_view(),
            payload: payload_value(proposal.payload_kind, payload.as_deref()),
            revised: self.revised(),
            metadata: raw(proposal.metadata.clone()),
            context: raw(content.context.clone().filter(|_| self.shows_context)),
            grounds: self.grounds.as_ref().map(GroundsRows::view),
            profile: proposal.profile.as_deref(),
            profile_summary: profile_summary(proposal).filter(|_| head.revised.is_none()),
            reasons: content.decision.reasons.iter().map(ReasonView::of).collect(),
            votes: votes.filter(|vote| !self.void_votes.contains(vote)).map(vote).collect(),
            void_votes: self.void_votes.iter().map(vote).collect(),
            too_few_approvers: self.too_few.as_ref(),
            approval: self.approval.as_ref(),
            may_request_changes: self.may_request_changes,
            is_coverable: self.may_be_coverable
                && outline(proposal, payload.as_deref().unwrap_or_default()).shape.is_counted,
            you_may_approve: self.why_not.is_none(),
            why_not: self.why_not.as_deref(),
            decided: head.decided.as_ref().map(decided),
            held_back: self.holdup.reason,
            frozen_by: self.holdup.frozen_by.map(|id| id.to_string()),
            execution_id: head.execution.map(|id| id.to_string()),
            attempts: head.attempts,
            carried_out_by: carried_out_by.as_ref(),
            undoes: proposal.undoes.map(|id| id.to_string()),
            rolled_back_by: self.rolled_back_by.map(|id| id.to_string()),
            equal_intents: equals::view(&self.equal),
            rejected_before: self.rejected_before.as_ref(),
            preview: self.preview.as_ref(),
            manifest: None,
            approval_evidence: evidence.as_ref(),
            approval_interactions: interactions(head, content, evidence.as_ref()),
            audit_trail: audit_rows(head.id, content, &trail.entries),
            audit_next: trail.next,
        };
        json_bytes(&view, VIEW_BYTES + self.bytes())
    }

    fn revised(&self) -> Option<PayloadChanges> {
        let (content, payload) = self.original.as_ref()?;
        let before = stored_value(content.proposal.payload_kind, payload.as_deref());
        let after = stored_value(self.content.proposal.payload_kind, self.payload.as_deref());
        Some(PayloadChanges::between(&before, &after))
    }

    /// Bytes of the payloads and look-ups that printing it works on.
    pub(crate) fn bytes(&self) -> usize {
        let original = self.original.as_ref().and_then(|(_, payload)| payload.as_ref());
        let payloads: usize = original.into_iter().chain(&self.payload).map(Vec::len).sum();
        payloads + self.grounds.as_ref().map_or(0, GroundsRows::bytes)
    }
}

fn vote(vote: &Vote) -> Value {
    let from = |from: &Delegated| json!({ "agent_id": from.agent.to_string(), "name": from.name });
    let known = json!({
        "agent_id": vote.agent.to_string(),
        "name": vote.shown_name(),
        "agent_name": vote.name,
        "at": iso(vote.at),
        "factor": factor(vote.factor),
        "on_behalf_of": vote.delegated.as_deref().map(from),
    });
    with_origin(vote.credential, vote.origin, known)
}

/// A payload as it was sent.
pub(crate) fn payload_value(kind: PayloadKind, bytes: Option<&[u8]>) -> Box<RawValue> {
    let text = bytes.map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    match kind {
        PayloadKind::Absent => raw(None),
        PayloadKind::Json => raw(text),
        PayloadKind::Text | PayloadKind::Reference => {
            raw(text.map(|text| Value::String(text).to_string()))
        }
    }
}

/// JSON text unchanged; null if there is none, or if it is invalid.
pub(crate) fn raw(text: Option<String>) -> Box<RawValue> {
    text.and_then(|text| RawValue::from_string(text).ok())
        .unwrap_or_else(|| RawValue::NULL.to_owned())
}

/// The agent's reference to a file, which the gate never opens.
pub(crate) fn reference(content: &Content, payload: Option<&[u8]>) -> Option<String> {
    let bytes = payload.filter(|_| content.proposal.payload_kind == PayloadKind::Reference)?;
    Some(String::from_utf8_lossy(bytes).into_owned())
}

/// The approval request, if policy held the intent.
fn interactions(head: &Head, content: &Content, evidence: Option<&Value>) -> Vec<Value> {
    if content.decision.outcome != Outcome::Hold {
        return Vec::new();
    }
    let said = head.decided.as_ref().filter(|decided| decided.by.is_some());
    let answered_at = match evidence {
        // A later resolution of the execution is not an answer to the approval request.
        Some(evidence) => evidence["decided_at"].clone(),
        None => json!(said.map(|decided| iso(decided.at))),
    };
    vec![json!({
        "id": approval_interaction_id(head.id),
        "intentId": head.id.to_string(),
        "provider": "dashboard",
        "providerInteractionId": null,
        "messageId": message_id(head.id),
        "state": approval_state(head.phase),
        "principalId": null,
        "channelType": null,
        "channelAddressRedacted": null,
        "approvedIntentHash": evidence.map(|evidence| &evidence["approved_intent_hash"]),
        "requiredFactors": [],
        "assuranceLevel": null,
        "evidence": null,
        "createdAt": iso(head.submitted_at),
        "expiresAt": iso(head.expires_at),
        "answeredAt": answered_at,
    })]
}
