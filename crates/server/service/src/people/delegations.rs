//! Delegations: a reviewer lets another approve in their place, for some resources and some time.

use std::cmp::Reverse;

use api::{DelegationRequest, OptionalReason, field};
use gate::{CommandReply, DelegationTerms, Freshness, KnownResources};
use http::StatusCode;
use ledger::forms::Reply;
use ledger::forms::people::DelegationRow;
use ledger::query::{self, Read, Roster};
use types::LogTime;

use crate::operation::{Operation, READ, get, post};
use crate::people::grants::{
    GRANT, LIST, id_in_path, name_of, person_view, read_id, read_request, read_time, read_until,
};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::not_accepted;
use crate::response::times::iso;

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listDelegations", "/v1/delegations", LIST, list)
            .summary("List delegations")
            .query(READ),
        post("createDelegation", "/v1/delegations", GRANT, create)
            .summary("Let another reviewer approve on your behalf, or on somebody else's")
            .statuses(&[201]),
        post("revokeDelegation", "/v1/delegations/{id}/revoke", GRANT, revoke)
            .summary("Revoke a delegation"),
    ]
}

/// Newest first.
async fn list(call: Authed) -> Answered<api::DelegationList> {
    let namespace = call.namespace();
    call.answer_aside(move |state, _, progress| {
        let mut roster = Roster::new(state, namespace);
        let mut rows = query::delegations(state, namespace, None)?;
        rows.sort_by_key(|row| Reverse(row.id));
        let shown = rows.iter().map(|row| view(&mut roster, row, progress.time));
        Ok(api::DelegationList { delegations: shown.collect::<Result<Vec<_>, _>>()? })
    })
    .await
}

async fn create(call: Authed, Json(body, _): Json<DelegationRequest>) -> Answered<api::Delegation> {
    let (request, mut fields) = read_request(&call, body, field!(DelegationRequest, reason))?;
    let reviewer = "the id of a reviewer (`agt_…`)";
    let from = field!(DelegationRequest, from);
    let invalid = |_| Problem::invalid(from, format!("expected {reviewer}"));
    let terms = DelegationTerms {
        to: read_id(&mut fields, field!(DelegationRequest, to), reviewer)?,
        resources: fields.names(field!(DelegationRequest, resources))?,
        until: read_until(&mut fields, field!(DelegationRequest, until))?,
        from: fields.string(from)?.map(|text| text.parse().map_err(invalid)).transpose()?,
        starts_at: read_time(&mut fields, field!(DelegationRequest, starts_at))?,
    };
    fields.nothing_else(&[])?;
    let unknown = call.read_at(Freshness::default(), |state, reader, _| {
        let known = KnownResources::in_force(state, reader.namespace)?;
        Ok(known.find_unknown(state, &terms.resources)?)
    });
    if let (Some(unknown), _) = unknown.await? {
        return Err(Problem::invalid(field!(DelegationRequest, resources), unknown.to_string()));
    }
    let answer = call.app.gate.delegate(&call.caller, terms, request).await?;
    answered(&call, &answer, StatusCode::CREATED).await
}

async fn revoke(call: Authed, Json(body, _): Json<OptionalReason>) -> Answered<api::Delegation> {
    let (request, fields) = read_request(&call, body, field!(OptionalReason, reason))?;
    fields.nothing_else(&[])?;
    let answer = call.app.gate.revoke_delegation(&call.caller, id_in_path(&call)?, request).await?;
    answered(&call, &answer, StatusCode::OK).await
}

async fn answered(
    call: &Authed,
    answer: &CommandReply,
    status: StatusCode,
) -> Answered<api::Delegation> {
    let Reply::Delegation(row) = answer.unwrapped().0 else { return Err(not_accepted(answer)) };
    let read = call.read_at(Freshness::including(answer.index), |state, _, progress| {
        view(&mut Roster::new(state, call.namespace()), row, progress.time)
    });
    Ok(Answer::new(status, &read.await?.0).committed(answer))
}

/// One whose delegator was suspended or got another role is revoked by that.
fn view(
    roster: &mut Roster<'_, dyn Read + '_>,
    row: &DelegationRow,
    now: LogTime,
) -> Result<api::Delegation, Problem> {
    let state = match roster.is_in_force(row)? {
        false => api::GrantState::Revoked,
        true if now >= row.until => api::GrantState::Expired,
        true if row.starts_at.is_some_and(|start| now < start) => api::GrantState::Pending,
        true => api::GrantState::Active,
    };
    Ok(api::Delegation {
        id: row.id.to_string(),
        state,
        from_id: row.from.to_string(),
        from_name: name_of(roster, row.from)?,
        to_id: row.to.to_string(),
        to_name: name_of(roster, row.to)?,
        resources: row.resources.clone(),
        arranged_by: row.arranged_by.map(|admin| person_view(roster, admin)).transpose()?,
        starts_at: row.starts_at.map(iso),
        until: iso(row.until),
        created_at: iso(row.created_at),
        revoked_at: row.revoked_at.map(iso),
        reason: row.reason.clone(),
    })
}
