//! One intent with all related data, as JSON.
//!
//! Payload and metadata are stored as canonical JSON and embedded unchanged.

use std::sync::Arc;

use gate::{Audience, describe, outline};
use ledger::decide::NO_KEY;
use ledger::forms::intents::{Content, Delegated, Head, Vote, VoteOrigin};
use ledger::forms::previews::PreviewRow;
use ledger::query::{Holdup, TrailPage};
use policy::PolicySet;
use serde_json::Value;
use serde_json::value::RawValue;
use types::{IntentId, KeyId, Outcome, PayloadKind, Phase};

use crate::compat::trail::audit_rows;
use crate::intents::diff;
use crate::intents::equals;
use crate::intents::grounds::GroundsRows;
use crate::intents::payload_changes::{changes_between, stored_value};
use crate::intents::rollback_result;
use crate::intents::submitted::profile_summary;
use crate::intents::view::{
    approval_interaction_id, approval_state, description_view, factor, message_id, payload_view,
    reason_views, rejected_through, summary,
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
    /// The policy of its decision, which may declare what the payload means.
    pub(crate) judged_by: Arc<PolicySet>,
    /// What the agent sent, if people have revised it.
    pub(crate) original: Option<(Content, Option<Vec<u8>>)>,
    pub(crate) trail: TrailPage,
    pub(crate) evidence: Option<api::Evidence>,
    /// The state of its preview.
    pub(crate) preview: Option<PreviewRow>,
    /// The rollback of this intent.
    pub(crate) rolled_back_by: Option<IntentId>,
    /// The rollback that may have changed its write.
    pub(crate) undone_by: Option<IntentId>,
    /// Its outcome, if it is a rollback that has run.
    pub(crate) rollback: Option<rollback_result::Ran>,
    /// The agent's equal intents.
    pub(crate) equal: Vec<Head>,
    /// The rejection of an equal request.
    pub(crate) rejected_before: Option<api::RejectedBefore>,
    /// Approvals that are no longer valid.
    pub(crate) void_votes: Vec<Vote>,
    /// Set if fewer people may approve it than required.
    pub(crate) too_few: Option<api::TooFewApprovers>,
    /// How far its approval has come, while it is held.
    pub(crate) approval: Option<api::ApprovalProgress>,
    /// Why the caller's approval would not be accepted; `None` if it would.
    pub(crate) why_not: Option<String>,
    /// Whether it is held, and the caller's role may ask for changes.
    pub(crate) may_request_changes: bool,
    /// Whether only its payload can still rule out a standing approval like it.
    pub(crate) may_be_coverable: bool,
    /// The same for a standing approval that is bound to its run.
    pub(crate) may_be_run_coverable: bool,
    /// The name of who decided, if that may have been through a link.
    pub(crate) decider: Option<String>,
    /// What prevents its execution.
    pub(crate) holdup: Holdup,
    pub(crate) waiting_for: Option<api::WaitingFor>,
    /// Why its destination is paused, if that holds it back and the caller may know.
    pub(crate) pause_reason: Option<String>,
    /// The destination that serves the resource, for callers that may read destinations.
    pub(crate) carried_out_by: Option<api::CarriedOutBy>,
    /// Whether it is open, and that destination carries it out without a request.
    pub(crate) runs_on_approval: bool,
    /// Whether it is open, and that destination carries it out after a request.
    pub(crate) runs_on_request: bool,
    /// Whether its write is paused between two records.
    pub(crate) is_paused_halfway: bool,
    /// Whether the caller is its agent or may read all. A worker does not get the context.
    pub(crate) shows_context: bool,
    /// Its look-ups and budgets, for callers that may read all.
    pub(crate) grounds: Option<GroundsRows>,
}

impl Rows {
    fn sentences(&self) -> Vec<String> {
        let sentences = gate::sentences(&self.judged_by, self.preview.as_ref());
        self.content.decision.reasons.iter().map(|reason| sentences.of(reason)).collect()
    }

    /// The body of the answer.
    pub(crate) fn print(&self) -> Vec<u8> {
        json_bytes(&self.view(), VIEW_BYTES + self.bytes())
    }

    pub(crate) fn view(&self) -> api::Intent {
        let Self { head, content, payload, trail, evidence, carried_out_by, .. } = self;
        let proposal = &content.proposal;
        let reference = reference(content, payload.as_deref());

        let votes = head.approval.votes.iter();
        let description = describe(
            content,
            payload.as_deref(),
            &self.policies,
            &self.judged_by,
            Audience::Detail,
        );
        let has_fit_shape = (self.may_be_coverable || self.may_be_run_coverable)
            && outline(content, payload.as_deref().unwrap_or_default()).shape.is_coverable();
        api::Intent {
            summary: summary(head, content, reference, |at| api::LinkTime::Text(iso(at))),
            description: description_view(&description),
            view: payload_view(description),
            payload: payload_value(proposal.payload_kind, payload.as_deref()),
            revised: self.revised(),
            metadata: raw(proposal.metadata.clone()),
            context: raw(content.context.clone().filter(|_| self.shows_context)),
            judged_at: self.grounds.as_ref().map(GroundsRows::judged_at),
            lookups: self.grounds.as_ref().map(GroundsRows::lookups),
            lookups_before_run: self.grounds.as_ref().map(GroundsRows::lookups_before_run),
            budgets: self.grounds.as_ref().map(GroundsRows::budgets),
            shadow: self.grounds.as_ref().and_then(GroundsRows::shadow),
            profile: proposal.profile.clone(),
            profile_summary: profile_summary(proposal).filter(|_| head.revised.is_none()),
            reasons: reason_views(&content.decision.reasons),
            reason_sentences: self.sentences(),
            votes: votes.filter(|vote| !self.void_votes.contains(vote)).map(vote).collect(),
            void_votes: self.void_votes.iter().map(vote).collect(),
            too_few_approvers: self.too_few.clone(),
            approval: self.approval.clone(),
            you_may_approve: self.why_not.is_none(),
            may_request_changes: self.may_request_changes,
            is_coverable: self.may_be_coverable && has_fit_shape,
            is_run_coverable: (self.may_be_run_coverable && has_fit_shape).then_some(true),
            why_not: self.why_not.clone(),
            decided: head.decided.as_ref().map(|decided| self.decided(decided)),
            waiting_for: self.waiting_for.clone(),
            held_back: self.holdup.reason.map(Into::into),
            pause_reason: self.pause_reason.clone(),
            frozen_by: self.holdup.frozen_by.map(|id| id.to_string()),
            execution_id: head.execution.map(|id| id.to_string()),
            paused_halfway: self.is_paused_halfway,
            attempts: head.attempts,
            carried_out_by: carried_out_by.clone(),
            runs_on_approval: self.runs_on_approval,
            runs_on_request: self.runs_on_request,
            undoes: proposal.undoes.map(|id| id.to_string()),
            rolled_back_by: self.rolled_back_by.map(|id| id.to_string()),
            undone_by: self.undone_by.map(|id| id.to_string()),
            rollback_result: self.rollback.as_ref().and_then(|ran| ran.view(payload.as_deref())),
            equal_intents: equals::view(&self.equal),
            rejected_before: self.rejected_before.clone(),
            preview: self.preview.as_ref().map(|row| diff::summary(Some(row))),
            approval_evidence: evidence.clone(),
            audit_trail: audit_rows(head.id, content, &trail.entries),
            audit_next: trail.next,
            legacy: api::legacy::LegacyIntentDetail {
                manifest: None,
                approval_interactions: interactions(head, content, evidence.as_ref()),
            },
        }
    }

    fn decided(&self, decided: &ledger::forms::intents::Decided) -> api::Decided {
        let (head, rejection) = (&self.head, decided.rejection);
        let origin = rejection.map(|one| origin_view(one.credential, Some(one.origin)));
        api::Decided {
            at: iso(decided.at),
            by: decided.by.map(|by| by.to_string()),
            name: decided.name.clone(),
            agent_name: decided.by.map(|_| self.decider.as_ref().unwrap_or(&decided.name).clone()),
            factor: (head.phase == Phase::Rejected).then(|| factor(rejected_through(head)).into()),
            reason: decided.reason.clone(),
            changes_requested: rejection.map(|one| one.requests_changes),
            channel: origin.as_ref().map(|origin| origin.channel.clone()),
            key_id: origin.as_ref().map(|origin| origin.key_id.clone()),
            named_digest: origin.map(|origin| origin.named_digest),
        }
    }

    fn revised(&self) -> Option<api::PayloadChanges> {
        let (content, payload) = self.original.as_ref()?;
        let before = stored_value(content.proposal.payload_kind, payload.as_deref());
        let after = stored_value(self.content.proposal.payload_kind, self.payload.as_deref());
        Some(changes_between(&before, &after))
    }

    /// Bytes of the payloads and look-ups that printing it works on.
    pub(crate) fn bytes(&self) -> usize {
        let original = self.original.as_ref().and_then(|(_, payload)| payload.as_ref());
        let withheld = self.rollback.as_ref().and_then(|ran| ran.withheld_payload.as_ref());
        let payloads = original.into_iter().chain(&self.payload).chain(withheld);
        payloads.map(Vec::len).sum::<usize>() + self.grounds.as_ref().map_or(0, GroundsRows::bytes)
    }
}

fn vote(vote: &Vote) -> api::Vote {
    let from = |from: &Delegated| api::PersonRef {
        agent_id: from.agent.to_string(),
        name: Some(from.name.clone()),
    };
    api::Vote {
        agent_id: vote.agent.to_string(),
        name: vote.shown_name().into(),
        agent_name: vote.name.clone(),
        at: iso(vote.at),
        factor: factor(vote.factor).into(),
        on_behalf_of: vote.delegated.as_deref().map(from),
        confirmation: vote.is_confirmation().then_some(true),
        origin: origin_view(vote.credential, vote.origin),
    }
}

/// How a decision reached the gate.
pub(crate) fn origin_view(key: KeyId, origin: Option<VoteOrigin>) -> api::VoteOrigin {
    api::VoteOrigin {
        channel: origin.map(|origin| origin.channel.name().into()),
        key_id: (key != NO_KEY).then(|| key.to_string()),
        named_digest: origin.map(|origin| origin.named_digest),
    }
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
fn interactions(
    head: &Head,
    content: &Content,
    evidence: Option<&api::Evidence>,
) -> Vec<api::legacy::ApprovalInteraction> {
    if content.decision.outcome != Outcome::Hold {
        return Vec::new();
    }
    let said = head.decided.as_ref().filter(|decided| decided.by.is_some());
    let answered_at = match evidence {
        // A later resolution of the execution is not an answer to the approval request.
        Some(evidence) => Some(evidence.decided_at.clone()),
        None => said.map(|decided| iso(decided.at)),
    };
    vec![api::legacy::ApprovalInteraction {
        id: approval_interaction_id(head.id),
        intent_id: head.id.to_string(),
        provider: "dashboard".into(),
        message_id: message_id(head.id),
        state: approval_state(head.phase).into(),
        approved_intent_hash: evidence.map(|evidence| evidence.approved_intent_hash.clone()),
        created_at: iso(head.submitted_at),
        expires_at: iso(head.expires_at),
        answered_at,
        ..Default::default()
    }]
}
