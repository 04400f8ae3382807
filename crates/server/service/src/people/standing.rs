//! Standing approvals: later intents of one kind are allowed, up to a number and until a time.

use std::cmp::Reverse;

use api::{Field, OptionalReason, StandingApprovalRequest, TotalLimit, field};
use gate::{Approver, CommandReply, Freshness, StandingTerms};
use http::StatusCode;
use ledger::forms::people::{StandingBounds, StandingLimits, StandingRow, StandingTotal};
use ledger::forms::{Fault, Reply};
use ledger::query::{self, Ballot, Read};
use payload_views::Declared;
use payloads::Payload;
use policy_compiler::quantity_from_json;
use serde_json::Value;
use types::{LogTime, NamespaceId};

use crate::access::permission::{Permission, Scope};
use crate::access::reader::Reader;
use crate::approvals::decide::parse_digest;
use crate::intents::detail::origin_view;
use crate::operation::{Operation, READ, get, post};
use crate::people::grants::{GRANT, LIST, id_in_path, name_of, read_id, read_request, read_until};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::Fields;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;
use crate::response::times::iso;

/// The largest limit: a number that every JSON parser reads exactly.
const LIMIT_MAX: u64 = (1 << 53) - 1;

const CREATE: Permission =
    GRANT.on(Scope::IntentContent).note("Nobody can decide an intent that they submitted.");
const APPROVE: Permission =
    GRANT.note("Whoever submitted the intent that it was made from cannot vote.");

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listStandingApprovals", "/v1/standing-approvals", LIST, list)
            .summary("List standing approvals")
            .query(READ),
        post("createStandingApproval", "/v1/standing-approvals", CREATE, create)
            .summary("Approve similar intents in advance")
            .statuses(&[201]),
        post("approveStandingApproval", "/v1/standing-approvals/{id}/approve", APPROVE, approve)
            .summary("Vote for a standing approval"),
        post("revokeStandingApproval", "/v1/standing-approvals/{id}/revoke", GRANT, revoke)
            .summary("Revoke a standing approval"),
    ]
}

/// Newest first.
async fn list(call: Authed) -> Answered<api::StandingApprovalList> {
    let (namespace, key) = (call.namespace(), call.caller.key);
    let read = call.read_aside(call.freshness()?, move |state, reader, progress| {
        let mut approver = Approver::new(state, namespace, reader.id, key)?;
        let mut rows = query::standing_approvals(state, namespace, None)?;
        rows.sort_by_key(|row| Reverse(row.id));
        let (viewer, mut shown) = (reader.viewer(state)?, Vec::new());
        for row in rows {
            if viewer.sees(row.like)? {
                shown.push((view(state, reader, &mut approver, &row, progress.time)?, row));
            }
        }
        Ok(shown)
    });
    let (rows, point): (Vec<_>, _) = read.await?;
    let rows = with_outdated(&call, rows).await?;
    Ok(Answer::ok(&api::StandingApprovalList { standing_approvals: rows }).at(point))
}

async fn create(
    call: Authed,
    Json(body, _): Json<StandingApprovalRequest>,
) -> Answered<api::StandingApproval> {
    let (request, mut fields) = read_request(&call, body, field!(StandingApprovalRequest, reason))?;
    let expected = "the id of a held intent of the kind that it covers";
    let like = read_id(&mut fields, field!(StandingApprovalRequest, like), expected)?;
    let expected = "the `approval_digest` of that intent";
    let digest: String = read_id(&mut fields, field!(StandingApprovalRequest, digest), expected)?;
    let intents = fields.whole(field!(StandingApprovalRequest, max_intents), LIMIT_MAX)?;
    let records = fields.whole(field!(StandingApprovalRequest, max_records), LIMIT_MAX)?;
    let until = read_until(&mut fields, field!(StandingApprovalRequest, until))?;
    let bounds = read_bounds(&call, &mut fields)?;
    let is_for_run = fields.flag(field!(StandingApprovalRequest, rest_of_run))?;
    fields.nothing_else(&[])?;
    let intents = intents.ok_or_else(|| {
        Problem::invalid(field!(StandingApprovalRequest, max_intents), "required")
    })?;
    call.require_intents(&[like]).await?;
    if let Some(StandingBounds { condition: Some(source), .. }) = &bounds
        && let Some(fault) = call.app.gate.forbidden_field(&call.caller, like, source).await?
    {
        return Err(Problem::invalid(field!(StandingApprovalRequest, r#where), fault));
    }
    if let Some(StandingBounds { total: Some(total), .. }) = &bounds
        && let Some(fault) = call.app.gate.forbidden_field(&call.caller, like, &total.sum).await?
    {
        return Err(Problem::invalid(field!(StandingApprovalRequest, total), fault));
    }
    let limits = StandingLimits { intents, records, until };
    let (like, terms) =
        ((like, parse_digest(&digest)), StandingTerms { limits, bounds, is_for_run });
    let answer = call.app.gate.create_standing(&call.caller, like, terms, request).await?;
    answered(&call, &answer, StatusCode::CREATED).await
}

/// `where` and `total`. An empty `where` is an error, since leaving it out would cover more.
fn read_bounds(call: &Authed, fields: &mut Fields) -> Result<Option<StandingBounds>, Problem> {
    let where_field = field!(StandingApprovalRequest, r#where);
    let condition = fields.string(where_field)?;
    let condition = condition.map(|source| expression(call, where_field, &source)).transpose()?;
    let total_field = field!(StandingApprovalRequest, total);
    let total = match fields.value(total_field) {
        None => None,
        Some(total) => {
            let has_both = total.as_object().is_some_and(|members| members.len() == 2);
            let sum = field!(TotalLimit, sum).value_in(&total).and_then(Value::as_str);
            let max = field!(TotalLimit, max).value_in(&total);
            let (true, Some(sum), Some(max)) = (has_both, sum, max) else {
                let message =
                    r#"expected `sum` and `max`, as in {"sum": "record.amount", "max": 5000}"#;
                return Err(Problem::invalid(total_field, message));
            };
            let max = quantity_from_json(max)
                .map_err(|why| Problem::invalid(total_field, format!("`max` {why}")))?;
            Some(StandingTotal { sum: expression(call, total_field, sum)?, max })
        }
    };
    Ok((condition.is_some() || total.is_some()).then_some(StandingBounds { condition, total }))
}

/// Checks the expression in a field, and returns it without surrounding whitespace.
fn expression<T>(call: &Authed, field: Field<T>, source: &str) -> Result<String, Problem> {
    match call.app.gate.expression_fault(&call.caller, source)? {
        Some(fault) => Err(Problem::invalid(field, format!("invalid expression at {fault}"))),
        None => Ok(source.trim().to_owned()),
    }
}

async fn approve(call: Authed, Json(body, _): Json<api::Empty>) -> Answered<api::StandingApproval> {
    let (request, fields) = read_request(&call, body, field!(OptionalReason, reason))?;
    fields.nothing_else(&[])?;
    if request.reason.is_some() {
        let message = "only its creation and revocation have one";
        return Err(Problem::invalid(field!(OptionalReason, reason), message));
    }
    let answer = call.app.gate.approve_standing(&call.caller, id_in_path(&call)?, request).await?;
    answered(&call, &answer, StatusCode::OK).await
}

async fn revoke(
    call: Authed,
    Json(body, _): Json<OptionalReason>,
) -> Answered<api::StandingApproval> {
    let (request, fields) = read_request(&call, body, field!(OptionalReason, reason))?;
    fields.nothing_else(&[])?;
    let answer = call.app.gate.revoke_standing(&call.caller, id_in_path(&call)?, request).await?;
    answered(&call, &answer, StatusCode::OK).await
}

async fn answered(
    call: &Authed,
    answer: &CommandReply,
    status: StatusCode,
) -> Answered<api::StandingApproval> {
    let Reply::Standing(row) = answer.unwrapped().0 else { return Err(not_accepted(answer)) };
    let read = call.read_at(Freshness::including(answer.index), |state, reader, progress| {
        let mut approver = Approver::new(state, call.namespace(), reader.id, call.caller.key)?;
        view(state, reader, &mut approver, row, progress.time)
    });
    let view = with_outdated(call, vec![(read.await?.0, (**row).clone())]).await?.remove(0);
    Ok(Answer::new(status, &view).committed(answer))
}

/// The views, where those that have not ended say whether they are outdated.
async fn with_outdated(
    call: &Authed,
    rows: Vec<(api::StandingApproval, StandingRow)>,
) -> Result<Vec<api::StandingApproval>, Problem> {
    let is_open = |view: &api::StandingApproval| {
        matches!(view.state, api::GrantState::Active | api::GrantState::Pending)
    };
    let open = rows.iter().filter(|(view, _)| is_open(view)).map(|(_, row)| row.clone());
    let mut outdated = call.app.gate.outdated(call.namespace(), open.collect()).await?.into_iter();
    let shown = |(mut view, _): (api::StandingApproval, _)| {
        view.outdated = if is_open(&view) { outdated.next().flatten() } else { None };
        view
    };
    Ok(rows.into_iter().map(shown).collect())
}

fn view(
    ledger: &dyn Read,
    reader: &Reader,
    approver: &mut Approver<'_>,
    row: &StandingRow,
    now: LogTime,
) -> Result<api::StandingApproval, Problem> {
    let tally =
        approver.roster.tally(Ballot { rule: &row.rule, since: None, votes: &row.votes }, now)?;
    let state = match row {
        _ if row.revoked_at.is_some() => api::GrantState::Revoked,
        _ if row.is_used_up() => api::GrantState::UsedUp,
        _ if now >= row.limits.until => api::GrantState::Expired,
        _ if tally.seats.are_full() => api::GrantState::Active,
        _ => api::GrantState::Pending,
    };
    // Who has approved one that is over stays true, whatever became of them.
    let votes = if row.is_open(now) { &tally.counted } else { &row.votes };
    let by = votes.iter().map(|vote| api::StandingVote {
        agent_id: vote.agent.to_string(),
        name: vote.name.clone(),
        origin: origin_view(vote.credential, vote.origin),
    });
    let total = row.total().map(|StandingTotal { sum, max }| {
        let used = row.used_total.unwrap_or_default();
        api::TotalUsed { sum: sum.clone(), max: max.to_string(), used: used.to_string() }
    });
    let may_approve =
        state == api::GrantState::Pending && approver.may_approve_standing(row, now)?;
    Ok(api::StandingApproval {
        id: row.id.to_string(),
        state,
        like: row.like.to_string(),
        agent_id: row.agent.to_string(),
        agent_name: name_of(&mut approver.roster, row.agent)?,
        resource: row.resource.clone(),
        currency: currency(ledger, reader.namespace, row)?,
        run: row.run.as_ref().map(|run| run.name.clone()),
        rules: row.rules.clone(),
        max_intents: row.limits.intents,
        used_intents: row.used_intents,
        max_records: row.limits.records,
        used_records: row.used_records,
        condition: row.bounds.as_ref().and_then(|bounds| bounds.condition.clone()),
        total,
        until: iso(row.limits.until),
        created_at: iso(row.created_at),
        revoked_at: row.revoked_at.map(iso),
        reason: row.reason.clone(),
        required_approvals: row.rule.count.max(1),
        approved_by: by.collect(),
        may_approve,
        you_approved: approver.has_voted(votes, reader.id),
        outdated: None,
    })
}

/// The declared currency of the intent that it was made from.
fn currency(
    state: &dyn Read,
    namespace: NamespaceId,
    row: &StandingRow,
) -> Result<Option<String>, Fault> {
    if query::head(state, namespace, row.like)?.is_none() {
        return Ok(None);
    }
    let content = query::content(state, namespace, row.like, row.revision)?;
    let set = gate::judging_policies(state, namespace, &content)?;
    if set.declaration(&row.resource).is_none_or(|declared| declared.amount.is_none()) {
        return Ok(None);
    }
    Ok(query::payload(state, namespace, row.like, row.revision)?.and_then(|bytes| {
        let payload = Payload::of_stored(content.proposal.payload_kind, &bytes);
        Some(Declared::read(&set, &content.proposal, &payload).amount?.currency)
    }))
}
