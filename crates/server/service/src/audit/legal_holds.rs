//! Legal holds protect possible evidence from redaction.

use api::{Field, LegalHoldRequest, RequiredReason, field};
use audit_json::times::TimeError;
use http::StatusCode;
use ledger::forms::retention::{LegalHold, LegalScope};
use ledger::forms::{Refusal, Reply};
use ledger::query;
use types::limits::DESTINATION_NAME_CHARS_MAX;
use types::{LegalHoldId, LogTime, Role};

use crate::access::permission::Permission;
use crate::operation::{Operation, READ, get, post, put};
use crate::request::body::Json;
use crate::request::call::Authed;
use crate::request::fields::{Fields, Text};
use crate::request::members::required_reason;
use crate::request::request_key::request_key;
use crate::response::answer::{Answer, Answered};
use crate::response::problem::Problem;
use crate::response::refusals::{not_accepted, refused};
use crate::response::times::{iso, read_ms};

const LIST: Permission = Permission::role(
    Role::may_read_all,
    "reading legal holds needs a key of role reviewer, auditor or admin",
);
const CHANGE: Permission = Permission::role(
    Role::may_administer,
    "placing and lifting legal holds needs a key of role admin",
);

pub(crate) fn operations() -> Vec<Operation> {
    vec![
        get("listLegalHolds", "/v1/legal-holds", LIST, list)
            .summary("List active legal holds")
            .query(READ),
        put("placeLegalHold", "/v1/legal-holds", CHANGE, set)
            .summary("Place a legal hold")
            .statuses(&[200, 201]),
        post("liftLegalHold", "/v1/legal-holds/{id}/lift", CHANGE, lift)
            .summary("Lift a legal hold"),
    ]
}

async fn set(call: Authed, Json(body, _): Json<LegalHoldRequest>) -> Answered<api::LegalHold> {
    let mut fields = Fields::of(body.value);
    let scope = read_scope(&mut fields)?;
    let reason = fields.string(field!(LegalHoldRequest, reason))?;
    fields.nothing_else(&[])?;
    let reason = required_reason(reason.unwrap_or_default())?;
    if scope == LegalScope::default() {
        let message = "name an `intent`, an `agent`, a `resource`, `since` or `until`; \
                       resource `*` covers everything";
        return Err(Problem::invalid(field!(LegalHoldRequest, resource), message));
    }
    let answer = call.app.gate.place_legal_hold(&call.caller, scope, reason).await?;
    match &answer.reply {
        Reply::LegalHold(hold) => {
            let is_new = hold.index == answer.index;
            let status = if is_new { StatusCode::CREATED } else { StatusCode::OK };
            Ok(Answer::new(status, &view(hold)).committed(&answer))
        }
        Reply::Refused(refusal @ Refusal::UnknownIntent { .. }) => {
            Err(refused(refusal).instead_of_unknown("Intent not found").committed(&answer))
        }
        _ => Err(not_accepted(&answer)),
    }
}

fn read_scope(fields: &mut Fields) -> Result<LegalScope, Problem> {
    let intent = read_id(fields, field!(LegalHoldRequest, intent))?;
    let agent = read_id(fields, field!(LegalHoldRequest, agent))?;
    let resource = fields.words(field!(LegalHoldRequest, resource))?;
    if resource.as_ref().is_some_and(|name| name.chars().count() > DESTINATION_NAME_CHARS_MAX) {
        let message = format!("at most {DESTINATION_NAME_CHARS_MAX} characters");
        return Err(Problem::invalid(field!(LegalHoldRequest, resource), message));
    }
    let since = read_time(fields, field!(LegalHoldRequest, since))?;
    let until = read_time(fields, field!(LegalHoldRequest, until))?;
    if since.zip(until).is_some_and(|(since, until)| until <= since) {
        return Err(Problem::invalid(field!(LegalHoldRequest, until), "must be after `since`"));
    }
    Ok(LegalScope { intent, agent, resource, since, until })
}

fn read_id<I>(fields: &mut Fields, field: Field<impl Text>) -> Result<Option<I>, Problem>
where
    I: std::str::FromStr<Err = types::ParseIdError>,
{
    let Some(text) = fields.words(field)? else { return Ok(None) };
    text.parse::<I>().map(Some).map_err(|error| Problem::invalid(field, error.to_string()))
}

fn read_time(fields: &mut Fields, field: Field<impl Text>) -> Result<Option<LogTime>, Problem> {
    let Some(value) = fields.value(field) else { return Ok(None) };
    let ms = read_ms(&value).and_then(|ms| u64::try_from(ms).ok());
    ms.map(|ms| Some(LogTime(ms))).ok_or_else(|| {
        let error = value.as_str().and_then(|text| audit_json::times::read_time(text).err());
        Problem::invalid(field, error.unwrap_or(TimeError::Malformed).to_string())
    })
}

async fn list(call: Authed) -> Answered<api::LegalHoldList> {
    call.answer_aside(move |state, reader, _| {
        let holds = query::legal_holds(state, reader.namespace)?;
        let holds: Vec<_> = holds.iter().map(view).collect();
        Ok(api::LegalHoldList { count: holds.len(), legal_holds: holds })
    })
    .await
}

async fn lift(call: Authed, body: Json<RequiredReason>) -> Answered<api::LegalHold> {
    let id: LegalHoldId = call.path("id").parse().map_err(|_| {
        let message = "no such active legal hold; `GET /v1/legal-holds` lists them";
        Problem::not_found("Legal hold not found", message)
    })?;
    let request_key = request_key(&call, &body.0)?;
    let reason = required_reason(body.read(&[])?.reason)?;
    let answer = call.app.gate.lift_legal_hold(&call.caller, id, reason, request_key).await?;
    let Reply::LegalHold(hold) = answer.unwrapped().0 else { return Err(not_accepted(&answer)) };
    Ok(Answer::ok(&view(hold)).committed(&answer))
}

fn view(hold: &LegalHold) -> api::LegalHold {
    let scope = &hold.scope;
    api::LegalHold {
        intent: scope.intent.map(|id| id.to_string()),
        agent: scope.agent.map(|id| id.to_string()),
        resource: scope.resource.clone(),
        since: scope.since.map(iso),
        until: scope.until.map(iso),
        id: hold.id.to_string(),
        reason: hold.reason.clone(),
        by: hold.by.to_string(),
        by_name: hold.name.clone(),
        placed_at: iso(hold.at),
        index: hold.index.0,
    }
}
