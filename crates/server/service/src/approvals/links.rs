//! Approval links over HTTP: issued to a reviewer, and used by the bearer of the token.
//!
//! Invariant: GET decides nothing, and creates a link only for a program that presents its own
//! credential; a token is in one response, and in no log, audit leaf or error of the gate. Since
//! proxies log paths, it may be sent as the bearer token, with `-` in the path.

use std::sync::Arc;

use gate::{Audience, describe};
use http::header::AUTHORIZATION;
use http::{HeaderMap, Method, StatusCode};
use ledger::forms::intents::LinkRow;
use ledger::forms::{Fault, Refusal, Reply};
use ledger::query::{self, Read};
use payload_views::listing::Placeholders;
use policy::PolicySet;
use types::limits::PAGE_ROWS_MAX;
use types::{LogTime, Role};

use crate::access::permission::{Permission, Scope};
use crate::access::principal::GoodLink;
use crate::approvals::decide::{Verb, answered, read, refusal_of, repeats};
use crate::intents::detail::{payload_value, raw};
use crate::intents::diff::{self, Source};
use crate::intents::equals::refuse_unseen_repeat;
use crate::intents::grounds::GroundsRows;
use crate::intents::payload_changes::{changes_between, stored_value};
use crate::intents::read::intent_id;
use crate::intents::rejections::rejected_before;
use crate::intents::view::{
    approval_state, description_view, explanation, message_id, payload_view, score,
};
use crate::operation::{Operation, get, post};
use crate::request::body::{Json, JsonBody, NoFields};
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::response::answer::{Answer, Answered, json_bytes};
use crate::response::problem::Problem;
use crate::response::refusals::{refused, unexpected};
use crate::response::times::iso;

const ISSUE: Permission =
    Permission::role(Role::may_decide, "Reviewer API key required for approval links")
        .on(Scope::IntentContent)
        .note("Nobody can decide an intent that they submitted.");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        post("createApprovalLink", "/v1/intents/{id}/approval-link", ISSUE, create)
            .summary("Create a single-use approval link"),
        get("getApprovalLink", "/v1/intents/{id}/approval-link", ISSUE, create_by_get)
            .summary("Create an approval link (use POST instead)")
            .deprecated(),
        get("readApprovalLink", "/v1/approval-links/{token}", Permission::LINK, show)
            .summary("Read the intent that an approval link is for")
            .query(&["consistency", "min_index"]),
        post("approveByLink", "/v1/approval-links/{token}/approve", Permission::LINK, approve)
            .summary("Approve with an approval link"),
        post("rejectByLink", "/v1/approval-links/{token}/reject", Permission::LINK, reject)
            .summary("Reject with an approval link"),
    ]
}

/// A reviewer has one link for an intent, so a repeated
/// request needs no key.
async fn create(call: Authed, NoFields(body): NoFields) -> Answered<api::ApprovalLink> {
    Fields::of(body.value).nothing_else(&[])?;
    issue(call).await
}

/// For existing clients.
async fn create_by_get(call: Authed) -> Answered<api::ApprovalLink> {
    let has_credential = call.headers.contains_key(AUTHORIZATION) || call.is_certified();
    if call.attempt.method() != Method::GET || is_prefetch(&call.headers) || !has_credential {
        let message = "HEAD, a prefetch and a GET of a browser's session create no link; send POST";
        return Err(Problem::forbidden(message));
    }
    issue(call).await
}

/// Whether a browser sends the request ahead of time, under one of the names in use.
fn is_prefetch(headers: &HeaderMap) -> bool {
    let names = ["sec-purpose", "purpose", "x-purpose", "x-moz"];
    names.iter().any(|name| headers.contains_key(*name))
}

async fn issue(call: Authed) -> Answered<api::ApprovalLink> {
    let id = intent_id(&call, "Intent not found")?;
    let issued = call.app.gate.approval_link(&call.caller, id).await?;
    let row = match &issued.answer.reply {
        Reply::Link(row) => row,
        Reply::Refused(refusal) => {
            let problem = refusal_of(refusal, Verb::Approve).instead_of_unknown("Intent not found");
            return Err(problem.committed(&issued.answer));
        }
        reply => return Err(unexpected(reply)),
    };
    let token = issued.token.ok_or_else(|| {
        Problem::internal().because(&"cannot decrypt the link's token with this data key")
    })?;
    let body = api::ApprovalLink {
        approval_link_token: token.clone(),
        intent_id: row.intent.to_string(),
        expires_at: iso(row.expires_at),
        path: format!("/v1/approval-links/{token}"),
        // Browsers do not send the part after `#` to servers.
        page: format!("/#/link/{token}"),
        legacy: api::legacy::LegacyExpiry { expires_at: iso(row.expires_at) },
    };
    Ok(Answer::ok(&body).committed(&issued.answer))
}

async fn show(good: GoodLink) -> Answered<api::LinkView> {
    // This node has applied the entry at which the link was opened.
    let (link, now) = (good.row, good.call.app.gate.now());
    let reader = (link.namespace, Some(link.reviewer));
    let read = good.call.app.gate.read_archived(reader, move |state, progress| {
        let view = LinkRows::read(state, &link, now.max(progress.time))?;
        Ok(view.map(|view| view.print()).transpose()?)
    });
    let body = read.await?.ok_or_else(|| refused(&Refusal::UnknownLink))?;
    Ok(Answer::bytes(StatusCode::OK, body).at(good.point))
}

/// What the bearer of a link sees: the action as it was sent, and what it was judged with.
struct LinkRows {
    source: Source,
    policies: Arc<PolicySet>,
    judged_by: Arc<PolicySet>,
    revised: Option<api::PayloadChanges>,
    rejected_before: Option<api::RejectedBefore>,
    grounds: GroundsRows,
    agent_name: Option<String>,
    reviewer_name: Option<String>,
    destination_kind: Option<&'static str>,
    runs_on_approval: bool,
}

impl LinkRows {
    fn read(state: &dyn Read, link: &LinkRow, now: LogTime) -> Result<Option<Self>, Fault> {
        let namespace = link.namespace;
        let Some(head) = query::head(state, namespace, link.intent)? else { return Ok(None) };
        let name = |id| query::agent(state, namespace, id).map(|row| row.map(|row| row.name));
        let (agent_name, reviewer_name) = (name(head.agent)?, name(link.reviewer)?);
        let source = Source::read(state, namespace, head)?;
        let serving = query::serving(state, namespace, &source.content.proposal.destination)?;
        let runs_on_approval = serving.as_ref().is_some_and(|found| found.runs_on_approval());
        let destination_kind = serving.map(|found| found.writer().kind());
        let Source { head, content, payload, .. } = &source;
        let original =
            head.revised.map(|_| query::content_and_payload(state, namespace, head.id, 1));
        let revised = original.transpose()?.map(|(first, sent)| {
            let before = stored_value(first.proposal.payload_kind, sent.as_deref());
            let after = stored_value(content.proposal.payload_kind, payload.as_deref());
            changes_between(&before, &after)
        });
        let limit = usize::try_from(PAGE_ROWS_MAX).unwrap_or(usize::MAX);
        let trail = query::trail_of(state, namespace, head, None, limit)?;
        let grounds = GroundsRows::read(state, namespace, now, head, content, &trail)?;
        let policies = query::policy_set(state, namespace)?;
        let rejected_before = rejected_before(state, namespace, now, link.reviewer, head, content)?;
        Ok(Some(Self {
            judged_by: gate::judging_policies(state, namespace, content)?,
            source,
            rejected_before,
            policies,
            revised,
            grounds,
            agent_name,
            reviewer_name,
            destination_kind,
            runs_on_approval,
        }))
    }

    fn print(&self) -> Result<Vec<u8>, Fault> {
        let Source { head, content, preview, .. } = &self.source;
        let payload = self.source.payload.as_deref();
        let description =
            describe(content, payload, &self.policies, &self.judged_by, Audience::Detail);
        let placeholders = Placeholders::of(&self.policies, &content.decision.reasons);
        let proposal = &content.proposal;
        let (summary, changes) = diff::overview(&self.source)?;
        let sentences = gate::sentences(&self.judged_by, preview.as_ref());
        let reasons = content.decision.reasons.iter().map(|reason| api::LinkReason {
            rule: reason.rule.clone(),
            outcome: reason.outcome.name().into(),
            message: reason.message.clone(),
            sentence: Some(sentences.of(reason)),
        });
        let body = api::LinkView {
            intent_id: head.id.to_string(),
            destination: proposal.destination.clone(),
            action: proposal.action.clone(),
            trigger: proposal.trigger.clone(),
            on_behalf_of: proposal.on_behalf_of.clone(),
            on_behalf_of_verified: proposal.verified_user().is_some(),
            record_count: content.record_count,
            policy: proposal.policy.clone(),
            risk_score: score(&content.risk),
            risk_level: content.risk.level.name().into(),
            expires_at: iso(head.expires_at),
            phase: head.phase.name().into(),
            revision: head.revision,
            approval_digest: head.approval.digest.to_string(),
            estimated_records: proposal.record_count_claim.max(content.record_count),
            reason_detail: explanation(&content.decision).map(Into::into),
            reasons: reasons.collect(),
            preview: diff::summary(preview.as_ref()),
            irreversible_reason: self.source.statement()?.and_then(|one| one.irreversible_reason),
            summary,
            changes,
            runs_on_approval: self.runs_on_approval,
            agent_name: self.agent_name.clone(),
            reviewer_name: self.reviewer_name.clone(),
            destination_kind: self.destination_kind.map(Into::into),
            undoes: proposal.undoes.map(|id| id.to_string()),
            description: description_view(&description),
            view: payload_view(description),
            payload: payload_value(proposal.payload_kind, payload),
            unfilled: placeholders.find(&stored_value(proposal.payload_kind, payload)),
            revised: self.revised.clone(),
            rejected_before: self.rejected_before.clone(),
            metadata: raw(proposal.metadata.clone()),
            context: raw(content.context.clone()),
            judged_at: self.grounds.judged_at(),
            lookups: self.grounds.lookups(),
            lookups_before_run: self.grounds.lookups_before_run(),
            budgets: self.grounds.budgets(),
            legacy: api::legacy::LegacyLinkView {
                message_id: message_id(head.id),
                approval_state: approval_state(head.phase).into(),
            },
        };
        Ok(json_bytes(&body, payload.map_or(0, <[u8]>::len) + self.grounds.bytes()))
    }
}

async fn approve(good: GoodLink, body: Json<api::DecideRequest>) -> Answered<api::DecideAnswer> {
    decide(good, body.0, Verb::Approve).await
}

async fn reject(good: GoodLink, body: Json<api::DecideRequest>) -> Answered<api::DecideAnswer> {
    decide(good, body.0, Verb::Reject).await
}

async fn decide(good: GoodLink, body: JsonBody, verb: Verb) -> Answered<api::DecideAnswer> {
    let mut fields = Fields::of(body.value);
    let repeats = repeats(&mut fields, verb)?;
    let mut request = read(&good.call.app.gate, &mut fields, verb)?;
    // The link was opened by a linearizable read.
    request.freshness = gate::Freshness::LOCAL;
    if let Some(principal) = request.on_behalf_of {
        return Err(refused(&Refusal::NoDelegation { principal }));
    }
    let approves = verb == Verb::Approve;
    if approves && !repeats {
        let row = &good.row;
        refuse_unseen_repeat(&good.call.app.gate, row.namespace, row.intent).await?;
    }
    let answer = good.call.app.gate.decide_by_link(&good.row, approves, request).await?;
    answered(&good.call.app, good.row.namespace, &answer, verb).await
}
